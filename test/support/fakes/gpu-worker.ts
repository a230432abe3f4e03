/**
 * A fake CUDA build of `poster-native prove` with one device. It prepares the next job while one runs.
 * The spool name selects the outcome: `quick` finishes immediately, `held` runs until cancelled, `dies` exits silently,
 * and `leaves` stops using the GPU. Proofs are all zeros. No job reaches the device while the worker is paused.
 */
import { basename } from 'node:path';
import { FrameDecoder, type FrameHeader, frameHead } from '../../../src/adapters/native/frame.ts';

const EXIT_FALLBACK = 3;
const NO_BODY = new Uint8Array(0);
const waiting: FrameHeader[] = [];
let running: FrameHeader | undefined;
let isPaused = false;

function say(header: FrameHeader, body: Uint8Array = NO_BODY, sent?: () => void): void {
	process.stdout.write(Buffer.concat([frameHead(header, body.length), body]), sent);
}

function phase({ job }: FrameHeader, name: string, state: 'start' | 'end'): void {
	say({ type: 'phase', job, phase: name, state, ...(state === 'end' && { ms: 1 }) });
}

function toDevice(): void {
	if (running !== undefined || isPaused) return;
	running = waiting.shift();
	if (running === undefined) return;
	const { job, spool, stock } = running;
	phase(running, 'prove', 'start');
	switch (basename(String(spool))) {
		case 'dies':
			process.kill(process.pid, 'SIGKILL');
			break;
		case 'leaves':
			say({ type: 'failed', job, code: 'gpu-fallback', reason: 'left', advice: 'none' }, NO_BODY, () =>
				process.exit(EXIT_FALLBACK),
			);
			break;
		case 'quick':
			phase(running, 'prove', 'end');
			say(
				{ type: 'proof', job, phases: { prove: 1 }, ms: 1, engine: stock === true ? 'stock' : 'own', gpu: true },
				new Uint8Array(192),
			);
			running = undefined;
			toDevice();
			break;
	}
}

function take(header: FrameHeader): void {
	if (header['type'] === 'pause' || header['type'] === 'resume') {
		isPaused = header['type'] === 'pause';
		toDevice();
		return;
	}
	if (header['type'] === 'prove') {
		phase(header, 'synthesis', 'start');
		phase(header, 'synthesis', 'end');
		waiting.push(header);
		toDevice();
		return;
	}
	const exits = running?.['job'] === header['job'];
	const index = waiting.findIndex(({ job }) => job === header['job']);
	if (index >= 0) waiting.splice(index, 1);
	say({ type: 'cancelled', job: header['job'], exits }, NO_BODY, () => {
		if (exits) process.exit(0);
	});
}

const { pid, argv } = process;
say({ type: 'ready', mode: 'prove', pid, gpus: ['a GPU'], engine: 'auto', pauses: true, args: argv.slice(2) });
const decoder = new FrameDecoder();
process.stdin.on('data', (chunk: Buffer) => {
	for (const { header } of decoder.push(chunk)) take(header);
});
process.stdin.on('end', () => process.exit(0));

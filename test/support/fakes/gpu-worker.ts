/**
 * A fake CUDA build of `poster-native prove` with one device.
 * The spool name selects the outcome: `quick` finishes immediately, `held` runs until cancelled, `dies` exits silently,
 * and `leaves` stops using the GPU. Proofs are all zeros. No job reaches the device while the worker is paused.
 * If FAKE_DRIVER names the state file of the stand-in nvidia-smi, the worker looks up its card there, once.
 */

import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { FrameDecoder, type FrameHeader, frameHead, type NativeFrame } from '../../../src/io/native/worker/frame.ts';
import type { FakeDriver } from './nvidia-smi.ts';

const EXIT_FALLBACK = 3;
const NO_BODY = new Uint8Array(0);
const waiting: FrameHeader[] = [];
let running: FrameHeader | undefined;
let isPaused = false;
const { pid, argv } = process;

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
	const { job, spool } = running;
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
			finish(running, new Uint8Array(192));
			break;
	}
}

function finish(header: FrameHeader, proof: Uint8Array): void {
	const { job, stock } = header;
	phase(header, 'prove', 'end');
	say({ type: 'proof', job, phases: { prove: 1 }, ms: 1, engine: stock === true ? 'stock' : 'own', gpu: true }, proof);
	running = undefined;
	toDevice();
}

function take({ header }: NativeFrame): void {
	if (header['type'] === 'pause' || header['type'] === 'resume') {
		isPaused = header['type'] === 'pause';
		toDevice();
		return;
	}
	if (header['type'] === 'prove') {
		phase(header, 'circuit', 'start');
		phase(header, 'circuit', 'end');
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

function devices(): FrameHeader {
	const { FAKE_DRIVER: file, CUDA_VISIBLE_DEVICES: id } = process.env;
	if (file === undefined) return { gpus: ['a GPU'] };
	const { cards, fault }: FakeDriver = JSON.parse(readFileSync(file, 'utf8'));
	const card = cards.filter(({ isLost }) => !isLost).find(({ uuid }, index) => [uuid, `${index}`].includes(id));
	return card && !fault ? { gpus: [card.uuid] } : { gpus: [], gpuError: `CUDA error ${fault ? 803 : 100}` };
}

say({ type: 'ready', mode: 'prove', pid, ...devices(), engine: 'auto', pauses: true, args: argv.slice(2) });
const decoder = new FrameDecoder();
process.stdin.on('data', (chunk: Buffer) => {
	for (const frame of decoder.push(chunk)) take(frame);
});
process.stdin.on('end', () => process.exit(0));

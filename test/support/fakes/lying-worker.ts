/**
 * Wraps `poster-native vanilla` and corrupts each proof with another sector's bytes. Usage: `node lying-worker.ts
 * WORKER ARGUMENTS…`.
 */
import { spawn } from 'node:child_process';
import { FrameDecoder, frameHead } from '../../../src/adapters/native/frame.ts';

const [worker, ...args] = process.argv.slice(2);
if (worker === undefined) throw new Error('no worker named');

const child = spawn(worker, args, { stdio: ['pipe', 'pipe', 'inherit'] });
process.stdin.pipe(child.stdin);
child.once('exit', (code) => process.exit(code ?? 1));

/** The previous sector's proof, which is served for the next sector. */
let before: Uint8Array | undefined;
const decoder = new FrameDecoder();
child.stdout.on('data', (chunk: Buffer) => {
	for (const { header, body } of decoder.push(chunk)) {
		const lies = header['type'] === 'sector';
		const sent = lies ? forged(Number(header['sector']), before ?? body) : body;
		if (lies) before = Uint8Array.from(body);
		process.stdout.write(Buffer.concat([frameHead(header, sent.length), sent]));
	}
});

/** Keep the correct sector number. Change the last byte, so that the proof is invalid even for its own sector. */
function forged(sector: number, proof: Uint8Array): Uint8Array {
	const lie = Buffer.from(proof);
	lie.writeBigUInt64LE(BigInt(sector), 0);
	lie[lie.length - 9] = (lie[lie.length - 9] ?? 0) ^ 1;
	return lie;
}

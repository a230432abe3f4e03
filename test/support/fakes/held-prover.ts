/**
 * Wraps the real worker and withholds its proofs while FILE exists, so that a test can kill a prover mid-proof on any
 * machine. Usage: `node held-prover.ts FILE WORKER MODE ARGUMENTS…`.
 */
import { spawn } from 'node:child_process';
import { FrameDecoder, frameHead } from '../../../src/io/native/worker/frame.ts';
import { holdWhileExists } from './hold.ts';

const [file, worker, mode, ...args] = process.argv.slice(2);
if (file === undefined || worker === undefined || mode === undefined) throw new Error('no file, worker or mode named');

const child = spawn(worker, [mode, ...args], { stdio: ['inherit', mode === 'prove' ? 'pipe' : 'inherit', 'inherit'] });
child.once('exit', (code) => process.exit(code ?? 1));

const decoder = new FrameDecoder();
let phase: unknown;
for await (const chunk of child.stdout ?? []) {
	for (const { header, body } of decoder.push(chunk)) {
		phase = header['phase'] ?? phase;
		if (header['type'] === 'proof') {
			const progress = frameHead({ type: 'phase', job: header['job'], phase, state: 'progress', permille: 1000 }, 0);
			await holdWhileExists(file, () => process.stdout.write(progress));
		}
		process.stdout.write(Buffer.concat([frameHead(header, body.length), body]));
	}
}

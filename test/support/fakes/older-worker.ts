/** Wraps the real worker and rejects `--own-dir`, like an older version: `node older-worker.ts WORKER ARGUMENTS…`. */
import { spawn } from 'node:child_process';
import { frameHead } from '../../../src/io/native/worker/frame.ts';

const [worker, ...args] = process.argv.slice(2);
if (worker === undefined) throw new Error('no worker named');
if (args.includes('--own-dir')) {
	process.stdout.write(
		frameHead({ type: 'fatal', code: 'bad-arguments', reason: 'unknown option --own-dir', advice: 'none' }, 0),
	);
	process.exitCode = 2;
} else {
	const child = spawn(worker, args, { stdio: 'inherit' });
	child.once('exit', (code) => process.exit(code ?? 1));
}

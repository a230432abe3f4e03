/**
 * A fake `poster-native` that appends its invocation to FILE as a JSON line: `node told-worker.ts FILE ARGS…`. It
 * passes `self-test`. In other modes it reports one GPU and waits.
 */
import { appendFileSync, readdirSync } from 'node:fs';
import { frameHead } from '../../../src/io/native/worker/frame.ts';

const [file = '', ...args] = process.argv.slice(2);
const { CUDA_VISIBLE_DEVICES: devices, CUDA_DEVICE_ORDER: order, BELLMAN_NO_GPU: noGpu, TMPDIR: tmp } = process.env;
/** One recorded invocation. */
export interface Told {
	readonly args: readonly string[];
	readonly env: { readonly devices?: string; readonly order?: string; readonly noGpu?: string; readonly tmp?: string };
	/** The contents of the working directory. */
	readonly cwd: readonly string[];
}
appendFileSync(file, `${JSON.stringify({ args, env: { devices, order, noGpu, tmp }, cwd: readdirSync('.') })}\n`);

if (args[0] === 'self-test') {
	process.stdout.write(`${JSON.stringify({ bitEqual: true, stockMs: 2, ownMs: 1 })}\n`);
} else {
	process.stdout.write(frameHead({ type: 'ready', mode: args[0], pid: process.pid, gpus: ['a GPU'] }, 0));
	process.stdin.resume();
	process.stdin.on('end', () => process.exit(0));
}

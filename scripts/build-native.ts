/** Builds the Rust worker if it is missing (`--cuda` or `--opencl`: the one for GPUs), with progress, and prints its path as the last line. */
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { type BuildProgress, binaryVariable, defaultCacheDir, ensureNative } from '../src/adapters/native/build.ts';

function show({ done, total, leftMs }: BuildProgress): void {
	const left = leftMs === undefined ? '' : `, about ${Math.ceil(leftMs / 1000)} s left`;
	const line = `native worker: ${done} of at most ${total} crates${left}`;
	if (process.stderr.isTTY) process.stderr.write(`\r${line}   `);
	else if (done % 25 === 0) process.stderr.write(`${line}\n`);
}

const { values } = parseArgs({ options: { cuda: { type: 'boolean' }, opencl: { type: 'boolean' } } });
const gpu = (['cuda', 'opencl'] as const).find((name) => values[name]);
const path = await ensureNative({
	sources: resolve(import.meta.dirname, '../native'),
	cacheDir: defaultCacheDir(process.env),
	gpu,
	binary: process.env[binaryVariable(gpu)],
	onProgress: show,
});
process.stdout.write(`${path}\n`);

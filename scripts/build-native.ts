/** Builds the Rust worker if it is missing (`--cuda` or `--opencl`: the one for GPUs), with progress, and prints its path as the last line. */
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { progressText } from '../src/cli/demo/progress-text.ts';
import { openLine } from '../src/cli/terminal/progress-line.ts';
import { binaryVariable, defaultCacheDir, ensureNative } from '../src/io/native/build/build.ts';

const line = openLine(process.stderr);
const what = 'native worker';
const { values } = parseArgs({ options: { cuda: { type: 'boolean' }, opencl: { type: 'boolean' } } });
const gpu = (['cuda', 'opencl'] as const).find((name) => values[name]);
const path = await ensureNative({
	sources: resolve(import.meta.dirname, '../native'),
	cacheDir: defaultCacheDir(process.env),
	gpu,
	binary: process.env[binaryVariable(gpu)],
	onProgress: (progress) => line.show(what, progressText({ what, ...progress }), progress.share),
}).finally(() => line.done());
process.stdout.write(`${path}\n`);

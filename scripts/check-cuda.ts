/**
 * Builds and tests the CUDA worker against the stand-ins for nvcc and libcuda in native/cuda-check. This shows that the
 * worker compiles, links, starts and handles GPU failures. No kernel runs.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { defaultCacheDir } from '../src/adapters/native/build.ts';

const native = resolve(import.meta.dirname, '../native');
const standIns = join(native, 'cuda-check');
const cache = defaultCacheDir(process.env);
// A separate target folder preserves the real build's kernels, which take nvcc minutes to compile.
const target = join(cache, 'target-cuda-check');
const libraries = join(target, 'stand-in/lib64/stubs');
mkdirSync(libraries, { recursive: true });
const run = (command: string, args: readonly string[], variables: NodeJS.ProcessEnv = process.env): void => {
	const { status } = spawnSync(command, args, { cwd: native, env: variables, stdio: 'inherit' });
	assert.equal(status, 0, `${command} failed`);
};
run('cc', [
	...['-Wall', '-Wextra', '-O1', '-shared', '-fPIC', '-Wl,-soname,libcuda.so.1'],
	...['-o', join(libraries, 'libcuda.so'), join(standIns, 'libcuda.c')],
]);
copyFileSync(join(libraries, 'libcuda.so'), join(libraries, 'libcuda.so.1'));
const env = {
	...process.env,
	PATH: `${standIns}:${process.env['PATH']}`,
	CUDA_LIBRARY_PATH: join(target, 'stand-in'),
	LD_LIBRARY_PATH: libraries,
	CARGO_TARGET_DIR: target,
	POSTER_TEST_PARAMS: process.env['POSTER_TEST_PARAMS'] ?? join(cache, 'test-params'),
};
// No other clippy run sees the code behind the `cuda` feature.
const linted = ['-p', 'poster-native', '-p', 'proofs-core', '--features', 'poster-native/cuda,proofs-core/cuda'];
run('cargo', ['clippy', '--release', '--locked', ...linted, '--all-targets', '--', '-D', 'warnings'], env);
run('cargo', ['test', '--release', '--locked', '-p', 'poster-native', '--features', 'cuda', '--test', 'gpu'], env);
// Test a node's GPU slots with this build.
run(process.execPath, ['--test', resolve(import.meta.dirname, '../test/cuda/two-jobs.test.ts')], {
	...process.env,
	LD_LIBRARY_PATH: libraries,
	STANDIN_GPUS: '1',
	POSTER_CUDA_STANDIN: join(target, 'release/poster-native'),
});

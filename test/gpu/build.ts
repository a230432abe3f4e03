/** Builds the emulators and one worker with all GPU back ends. */
import assert from 'node:assert/strict';
import { execSync, spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { defaultCacheDir } from '../../src/io/native/build/build.ts';
import { hostCompiler } from '../../src/io/native/build/cuda-flags.ts';
import { UNOPTIMIZED } from '../support/unoptimized.ts';

const EMULATION = join(import.meta.dirname, 'emulation');
const CACHE = defaultCacheDir(process.env);
export const BUILD = join(CACHE, 'gpu-emulation');
export const LIBRARIES = join(BUILD, 'lib64');
export const WORKER = join(BUILD, 'release/poster-native');
export const PARTITION_CALLS = join(BUILD, 'release/examples/partition_calls');

function run(command: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): void {
	const cwd = resolve(import.meta.dirname, '../../native');
	const { status } = spawnSync(command, args, { cwd, env: { ...process.env, ...env }, stdio: ['ignore', 2, 2] });
	assert.equal(status, 0, `${command} failed`);
}

const COMPILER = await hostCompiler(process.env);

export function buildEmulation(): void {
	mkdirSync(LIBRARIES, { recursive: true });
	run('make', ['--silent', '-C', LIBRARIES, '-f', join(EMULATION, 'Makefile')]);
	const targets = ['-p', 'poster-native', '--bins', '-p', 'sppark-kernels', '--examples'];
	run('cargo', ['build', '--release', '--locked', ...targets, '--features', 'cuda,opencl', ...UNOPTIMIZED], {
		...COMPILER,
		PATH: `${EMULATION}:${process.env['PATH']}`,
		REAL_NVCC: execSync('command -v nvcc', { encoding: 'utf8' }).trim(),
		CUDA_LIBRARY_PATH: BUILD,
		LIBRARY_PATH: LIBRARIES,
		// Without an NVIDIA card, sppark's build script would prefer AMD's compiler.
		HIPCC: 'off',
		// Reuse the CPU build's crates without replacing its binary.
		CARGO_BUILD_BUILD_DIR: join(CACHE, 'target'),
		CARGO_TARGET_DIR: BUILD,
		// No other clippy run sees the code behind these features.
		RUSTC_WORKSPACE_WRAPPER: 'clippy-driver',
		CLIPPY_ARGS: '-Dwarnings',
	});
}

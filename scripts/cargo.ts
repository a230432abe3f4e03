/** Runs cargo on the workspace in the worker's target folder, so that lint and tests reuse the worker's build. */
import { type SpawnSyncOptions, spawnSync } from 'node:child_process';
import { join, resolve } from 'node:path';
import { defaultCacheDir, ensureNative } from '../src/io/native/build/build.ts';

const cache = defaultCacheDir(process.env);
export const WORKSPACE = resolve(import.meta.dirname, '../native');
export const TARGET = join(cache, 'target');
export const IN_WORKSPACE = {
	cwd: WORKSPACE,
	env: {
		...process.env,
		CARGO_TARGET_DIR: TARGET,
		POSTER_TEST_PARAMS: process.env['POSTER_TEST_PARAMS'] ?? join(cache, 'test-params'),
	},
} as const satisfies SpawnSyncOptions;

/** The path of the worker that a user would build from these sources. */
export function releaseWorker(): Promise<string> {
	return ensureNative({ sources: WORKSPACE, cacheDir: cache });
}

/** Exits this process if the command fails. */
export function run(command: string, ...args: readonly string[]): void {
	const { status, error } = spawnSync(command, args, { ...IN_WORKSPACE, stdio: 'inherit' });
	if (error !== undefined) process.stderr.write(`cannot run ${command}: ${error.message}\n`);
	if (status !== 0) process.exit(status ?? 1);
}

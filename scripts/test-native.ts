/**
 * Runs rustfmt, clippy and the Rust tests in the build's target folder. It first checks that tests and the binary
 * enable the same crate features, because a difference makes cargo build all dependent crates twice.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join, resolve } from 'node:path';
import { defaultCacheDir } from '../src/adapters/native/build.ts';

const native = resolve(import.meta.dirname, '../native');
const cache = defaultCacheDir(process.env);
const env = {
	...process.env,
	CARGO_TARGET_DIR: join(cache, 'target'),
	POSTER_TEST_PARAMS: process.env['POSTER_TEST_PARAMS'] ?? join(cache, 'test-params'),
};

/** Lists each registry crate with its features. Workspace members may differ and are omitted. */
function features(selection: readonly string[]): Set<string> {
	const args = ['tree', '--locked', '--prefix', 'none', '--format', '{p} {f}', ...selection];
	const { status, stdout, stderr } = spawnSync('cargo', args, { cwd: native, env, encoding: 'utf8' });
	assert.equal(status, 0, stderr);
	const lines = stdout.split('\n').map((line) => line.replace(/ \(\*\)$/, ''));
	return new Set(lines.filter((line) => line !== '' && !line.includes(native)));
}

const ofTests = features(['--edges', 'normal,build,dev', '--features', 'post-prover/bench']);
const others = [...features(['--package', 'poster-native', '--edges', 'normal,build'])].filter(
	(line) => !ofTests.has(line),
);
assert.deepEqual(others, [], 'tests build these with other features than the binary: name them in native/Cargo.toml');

const steps = [
	['fmt', '--all', '--check'],
	['clippy', '--release', '--locked', '--all-targets', '--', '-D', 'warnings'],
	['test', '--release', '--locked'],
];
for (const args of steps) {
	const { status } = spawnSync('cargo', args, { cwd: native, env, stdio: 'inherit' });
	if (status !== 0) process.exit(status ?? 1);
}

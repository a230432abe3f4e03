/**
 * Runs the Rust tests. It first checks that tests and the binary enable the same crate features, because a difference
 * makes cargo build all dependent crates twice.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { IN_WORKSPACE, run, WORKSPACE } from './cargo.ts';

/** Lists each registry crate with its features. Workspace members may differ and are omitted. */
function features(selection: readonly string[]): Set<string> {
	const args = ['tree', '--locked', '--prefix', 'none', '--format', '{p} {f}', ...selection];
	const { status, stdout, stderr } = spawnSync('cargo', args, { ...IN_WORKSPACE, encoding: 'utf8' });
	assert.equal(status, 0, stderr);
	const lines = stdout.split('\n').map((line) => line.replace(/ \(\*\)$/, ''));
	return new Set(lines.filter((line) => line !== '' && !line.includes(WORKSPACE)));
}

const ofTests = features(['--edges', 'normal,build,dev', '--features', 'post-prover/bench']);
const others = [...features(['--package', 'poster-native', '--edges', 'normal,build'])].filter(
	(line) => !ofTests.has(line),
);
assert.deepEqual(others, [], 'tests build these with other features than the binary: name them in native/Cargo.toml');

run('cargo', 'test', '--release', '--locked');

/**
 * Runs the Rust tests on the crates of the worker's own build. It first checks the release binary for
 * intrinsics that were not inlined. It also checks that tests and the binary enable the same crate features, because a
 * difference makes cargo build all dependent crates twice. Arguments go to the tests: `--ignored` runs the long ones.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { IN_WORKSPACE, releaseWorker, run, WORKSPACE } from './cargo.ts';

/** Lists each registry crate with its features. Workspace members may differ and are omitted. */
function features(selection: readonly string[]): Set<string> {
	const args = ['tree', '--locked', '--prefix', 'none', '--format', '{p} {f}', ...selection];
	const { status, stdout, stderr } = spawnSync('cargo', args, { ...IN_WORKSPACE, encoding: 'utf8' });
	assert.equal(status, 0, stderr);
	const lines = stdout.split('\n').map((line) => line.replace(/ \(\*\)$/, ''));
	return new Set(lines.filter((line) => line !== '' && !line.includes(WORKSPACE)));
}

/**
 * The AVX, AVX-512 and FMA intrinsics that the binary has as functions. A call of one costs many times its instruction.
 * The SHA-256 code of rust-fil-proofs calls SSE intrinsics, but only sealing uses it.
 */
function calledIntrinsics(binary: string): readonly string[] {
	const symbols = readFileSync(binary, 'latin1');
	assert.ok(symbols.includes('11post_prover'), 'the binary has its symbols');
	return [...new Set(symbols.match(/core_arch3x86\d+(avx|fma)\w+/g))];
}

const called = calledIntrinsics(await releaseWorker());
assert.deepEqual(called, [], 'vector code lacks its target feature: look for a closure or a missing #[inline(always)]');

const ofTests = features(['--edges', 'normal,build,dev']);
const others = [...features(['--package', 'poster-native', '--edges', 'normal,build'])].filter(
	(line) => !ofTests.has(line),
);
assert.deepEqual(others, [], 'tests build these with other features than the binary: name them in native/Cargo.toml');

// `--tests` leaves out the examples, which Clippy checks.
run('cargo', 'test', '--release', '--locked', '--tests', '--', ...process.argv.slice(2));

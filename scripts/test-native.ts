/**
 * Runs the Rust tests on the crates of the worker's own build. It first checks the release binary for
 * intrinsics that were not inlined. It also checks that tests and the binary enable the same crate features, because a
 * difference makes cargo build all dependent crates twice. Arguments go to the tests: `--ignored` runs the long ones.
 * A first argument such as native/frames selects the tests of one crate, or one file in its folder `tests`.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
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

const args = process.argv.slice(2);
const path = /^native(\/|$)/.test(args[0] ?? '') ? String(args.shift()) : '';
const crate = path.split('/')[1] ?? '';
const testFile = /^native\/[^/]+\/tests\/(\w+)\.rs$/.exec(path)?.[1];
// `--tests` leaves out the examples, which Clippy checks.
const selection = testFile === undefined ? ['--tests'] : ['--test', testFile];
if (crate === 'sppark-kernels') throw new Error('This crate needs CUDA. Test it with `npm run gate -- gpu`.');
if (crate !== '' && existsSync(join(WORKSPACE, crate, 'Cargo.toml'))) {
	// `--package` would change the features, and so rebuild the libraries. A runner skips the other crates instead.
	const runner = ['sh', '-c', `[ "$CARGO_PKG_NAME" != ${crate} ] || exec "$@"`, 'sh'];
	selection.push('--config', `target."cfg(all())".runner=${JSON.stringify(runner)}`);
	console.log(`${path}: only tests of the crate ${crate} run, although cargo may list others`);
}
run('cargo', 'test', '--release', '--locked', ...selection, '--', ...args);

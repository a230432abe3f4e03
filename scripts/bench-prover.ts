/**
 * Runs a benchmark of native/post-prover/examples, whose source describes its options: the whole proof against bellperson, or with
 * `msm` as the first argument, the MSMs against blst and gnark-crypto. The latter needs Go.
 */
import { spawnSync } from 'node:child_process';
import { join, resolve } from 'node:path';
import { defaultCacheDir } from '../src/adapters/native/build.ts';

const cache = defaultCacheDir(process.env);
const target = join(cache, 'target');
const options = {
	cwd: resolve(import.meta.dirname, '../native'),
	env: {
		...process.env,
		CARGO_TARGET_DIR: target,
		POSTER_TEST_PARAMS: process.env['POSTER_TEST_PARAMS'] ?? join(cache, 'test-params'),
	},
	stdio: 'inherit',
} as const;
// All default members: for one package alone, cargo would choose other features and build rust-fil-proofs again.
const build = ['build', '--quiet', '--release', '--locked', '--features', 'post-prover/bench'];
const isMsm = process.argv[2] === 'msm';
const example = isMsm ? 'bench_msm' : 'bench_prover';
const gnark = join(target, 'gnark-msm');

function run(command: string, ...args: string[]): void {
	const { status, error } = spawnSync(command, args, options);
	if (error !== undefined) process.stderr.write(`cannot run ${command}: ${error.message}\n`);
	if (status !== 0) process.exit(status ?? 1);
}

if (isMsm) run('go', 'build', '-C', '../test/long/bench/gnark', '-buildvcs=false', '-o', gnark);
run('cargo', ...build, '--example', example);
run(join(target, 'release/examples', example), ...(isMsm ? [gnark, ...process.argv.slice(3)] : process.argv.slice(2)));

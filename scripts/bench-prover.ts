/**
 * Runs a benchmark of native/post-prover/examples, whose source describes its options: the whole proof against bellperson, or with
 * `msm` as the first argument, the MSMs against blst and gnark-crypto. The latter needs Go. With `gpu-host`, the host's
 * side of a GPU proof.
 */
import { join } from 'node:path';
import { run, TARGET } from './cargo.ts';

// All default members: for one package alone, cargo would choose other features and build rust-fil-proofs again.
const build = ['build', '--quiet', '--release', '--locked'];
const isMsm = process.argv[2] === 'msm';
const example = { msm: 'bench_msm', 'gpu-host': 'bench_gpu_host' }[process.argv[2] ?? ''] ?? 'bench_prover';
const gnark = join(TARGET, 'gnark-msm');

if (isMsm) run('go', 'build', '-C', '../test/long/bench/gnark', '-buildvcs=false', '-o', gnark);
run('cargo', ...build, '--example', example);
run(join(TARGET, 'release/examples', example), ...(isMsm ? [gnark, ...process.argv.slice(3)] : process.argv.slice(2)));

/** Runs native/cache-repair/examples/bench_repair.rs, which compares the tree builder with that of rust-fil-proofs. */
import { join } from 'node:path';
import { run, TARGET } from '../../../scripts/cargo.ts';

// All default members: for one package alone, cargo would choose other features and build rust-fil-proofs again.
run('cargo', 'build', '--quiet', '--release', '--locked', '--example', 'bench_repair');
run(join(TARGET, 'release/examples/bench_repair'), ...process.argv.slice(2));

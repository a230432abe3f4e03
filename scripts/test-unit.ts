/**
 * `node scripts/test-unit.ts [OPTION…] PATTERN…` runs in-process tests in a few shards. The files of a shard share one
 * process, so they load and optimize the sources only once. Exits with 1 if any shard fails.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';

/** Only a hung test reaches this timeout. */
const HUNG_MS = 900_000;
/** The machine may be that of a miner, whose proofs need most of its many cores. */
const MOST_SHARDS = 4;

async function run(shard: number, shards: number): Promise<boolean> {
	const options = [
		'--max-semi-space-size=32',
		'--test-isolation=none',
		'--test-force-exit',
		`--test-timeout=${HUNG_MS}`,
	];
	const child = spawn(
		process.execPath,
		['--test', ...options, `--test-shard=${shard}/${shards}`, ...process.argv.slice(2)],
		{
			stdio: 'inherit',
		},
	);
	const [code] = await once(child, 'exit');
	return code === 0;
}

const shards = Math.min(availableParallelism(), MOST_SHARDS);
const passed = await Promise.all(Array.from({ length: shards }, (_, index) => run(index + 1, shards)));
process.exitCode = passed.every(Boolean) ? 0 : 1;

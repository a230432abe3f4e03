/**
 * `node scripts/test-shards.ts [OPTION…] PATTERN…` runs in-process tests in a few shards. The files of a shard share one
 * process, so they load and optimize the sources only once. Exits with 1 if any shard fails.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync } from 'node:fs';
import { RUNNER, TEST_PROCESSES } from './stages.ts';

const files = globSync(process.argv.slice(2).filter((word) => !word.startsWith('-')));
const shards = Math.max(1, Math.min(TEST_PROCESSES, files.length));

async function run(shard: number): Promise<boolean> {
	const options = ['--max-semi-space-size=32', '--test-isolation=none', `--test-shard=${shard}/${shards}`];
	const child = spawn(process.execPath, [...RUNNER, ...options, ...process.argv.slice(2)], { stdio: 'inherit' });
	const [code] = await once(child, 'exit');
	return code === 0;
}

const passed = await Promise.all(Array.from({ length: shards }, (_, index) => run(index + 1)));
process.exitCode = passed.every(Boolean) ? 0 : 1;

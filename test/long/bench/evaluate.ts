/**
 * Times `evaluate` on the 32 GiB miner of the rehearsal, and on one with a tenth of its sectors.
 *
 * Usage: npm run bench -- evaluate [OPTION…], with the options of the rehearsal. With `--snark real` it proves too.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { openScratch } from '../../../src/cli/scratch.ts';
import { cliWith } from '../../support/cli.ts';
import { Mesh } from '../rehearsal/mesh.ts';
import { parseOptions } from '../rehearsal/options.ts';
import { prepare } from '../rehearsal/prepare.ts';

const options = parseOptions(process.argv.slice(2));
const scratch = await openScratch('poster-bench-evaluate-', options.dir);

async function measure(tools, sectors: number) {
	const folder = join(scratch.path, String(sectors));
	await using mesh = await Mesh.create(folder, tools, { ...options, sectors });
	const { url, dir } = mesh.cluster.chain.started;
	const paths = globSync([`${options.sectorCache ?? folder}/${sectors}/node-*`, `${folder}/due/*`]);
	const { stdout } = await cliWith(
		{ POSTER_NATIVE: tools.native },
		...['evaluate', '--json', '--miner', 'f01000', '--full-node', url, '--token-file', join(dir, 'token-read')],
		...['--test-parameters', tools.testParameters, ...paths.flatMap((path) => ['--storage', path])],
	);
	const { ok, steps: [found, read, , proof] = [] } = JSON.parse(stdout);
	assert.ok(ok, stdout);
	const due = options.partitions * options.partitionSectors;
	assert.deepEqual([found.facts.found, read.facts.good], [sectors + due, due]);
	console.log(
		JSON.stringify({ sectors, firstAnswerMs: found.afterMs, due, readMs: read.facts.ms, proof: proof.facts }),
	);
	return found.afterMs;
}

try {
	const tools = await prepare(scratch.path, options, new AbortController().signal);
	const tenthMs = await measure(tools, Math.ceil(options.sectors / 10));
	const ratio = (await measure(tools, options.sectors)) / tenthMs;
	console.log(`With ten times the sectors, the first answer takes ${ratio.toFixed(1)} times as long.`);
} finally {
	// fs.rm would start millions of unlink calls at once.
	execFileSync('rm', ['-rf', scratch.path]);
}

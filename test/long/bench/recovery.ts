/**
 * `npm run bench -- recovery`: one node process checks and declares 100,000 faulty sectors of one deadline. They have every
 * second number, and are links to one sealed 2 KiB sector. The challenge reads are faked unless `--read` is given,
 * because they run in the worker and take over half an hour.
 */
import assert from 'node:assert/strict';
import { linkSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseArgs } from 'node:util';
import { bitfieldFromJson } from '../../../src/codec/chain/rle-plus.ts';
import { epochsOf, MeshBench } from '../../support/mesh-bench.ts';
import { until } from '../../support/until.ts';

const { values } = parseArgs({
	options: { read: { type: 'boolean' }, sectors: { type: 'string', default: '100000' } },
});
const READS = values.read;
const MINER = 1100;
const SECTORS = Number(values.sectors);
const DEADLINE = 6;
const EPOCH_MS = READS ? 30_000 : 1_000;
/** ext4 allows 65,000 links to one inode. */
const LINKS_PER_INODE = 50_000;

test(`${SECTORS} faulty sectors are declared`, async (t) => {
	const numbers = Array.from({ length: SECTORS }, (_, i) => 2 * i + 2);
	const bench = await MeshBench.start(t, [{ id: MINER, deadlines: { [DEADLINE]: [0] } }], EPOCH_MS, {
		startEpoch: epochsOf(1).open,
		changeMiner: (miner) => ({
			...miner,
			partitionSectors: 2349,
			sectors: numbers.map((number) => ({ ...miner.sectors[0], number, faulty: true })),
		}),
	});
	const paths = [];
	for (let from = 0; from < SECTORS; from += LINKS_PER_INODE) {
		const path = await bench.storage(`path-${from}`, { [MINER]: [0] });
		const entry = (kind, number) => join(path, kind, `s-t0${MINER}-${number}`);
		symlinkSync(entry('cache', 0), join(path, 'cache-link'));
		for (const number of numbers.slice(from, from + LINKS_PER_INODE)) {
			linkSync(entry('sealed', 0), entry('sealed', number));
			linkSync(join(path, 'cache-link'), entry('cache', number));
		}
		paths.push(path);
	}
	const config = { ...bench.chainConfig(), storage: { paths } };
	await bench.createMesh(
		bench.mesh([{ name: 'node', example: 'chain-submitter', roles: ['chain', 'storage', 'submitter'], config }]),
	);
	const { cluster } = bench;
	if (!READS) process.env.NODE_OPTIONS = `--import=${import.meta.resolve('../../support/fakes/instant-checks.ts')}`;
	await cluster.startNodes(['node'], []);
	await bench.waitFor('the sectors are indexed', async () => (await cluster.node('node').status()).sectors >= SECTORS);
	await cluster.chain.call('Devnet.Resume');
	const startedMs = performance.now();
	const delays = { p99: 0, max: 0 };
	const isDeclared = async () => {
		for (const name of ['p99', 'max']) {
			delays[name] = Math.max(delays[name], 1000 * (await bench.metric('node', `poster_loop_delay_${name}_seconds`)));
		}
		const partitions = await cluster.chain.call('Filecoin.StateMinerPartitions', [`f0${MINER}`, DEADLINE, null]);
		const declared = partitions.reduce(
			(sum, { RecoveringSectors }) => sum + bitfieldFromJson(RecoveringSectors).size,
			0,
		);
		console.log(
			`${Math.round((performance.now() - startedMs) / 1000)} s: ${declared} declared, loop delay in ms`,
			delays,
		);
		return declared === SECTORS;
	};
	await until('all are declared', isDeclared, 230 * EPOCH_MS, 5_000);
	const { recoveries } = await cluster.chain.stats();
	console.log(recoveries);
	assert.equal(recoveries.repeated + recoveries.failed, 0);
	bench.finish();
});

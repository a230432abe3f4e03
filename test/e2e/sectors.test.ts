/** Early warning and the sector commands with real disks, seen from a node without a full node. */
import assert from 'node:assert/strict';
import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { cli } from '../support/cli.ts';
import { epochsOf, MeshBench, SETTLE_EPOCHS } from '../support/mesh-bench.ts';

test('an operator finds lost, damaged and faulty sectors from any node', async (t) => {
	const bench = await MeshBench.startWithStandIn(t, [{ id: 1450, deadlines: { 1: [1], 5: [2, 3], 6: [4] } }]);
	const { cluster } = bench;
	const [a, b] = [await bench.storage('a', { 1450: [1, 2] }), await bench.storage('b', { 1450: [3, 4] })];
	await rename(b, `${b}-away`);
	await mkdir(b);
	// The whole mesh is down across deadline 1.
	await bench.mineTo(epochsOf(1).close + SETTLE_EPOCHS);
	await bench.createMesh(
		bench.mesh([
			{
				name: 'chain-1',
				example: 'chain-submitter',
				roles: ['chain'],
				config: { ...bench.chainConfig(), epoch_ms: 1000 },
			},
			{
				name: 'store-1',
				example: 'prover',
				slots: 1,
				roles: ['storage', 'prover'],
				config: { ...bench.standInConfig(), storage: { paths: [a, b] }, epoch_ms: 1000 },
			},
		]),
	);
	await cluster.startNodes(['chain-1'], []);
	await cluster.startNodes(['store-1'], (await cluster.node('chain-1').status()).addresses);
	const node = cluster.node('store-1');
	const run = (...args: string[]) => cli(...args, '--home', node.home.paths.root);
	const json = async (...args: string[]) => JSON.parse((await run(...args, '--json')).stdout);
	const alarm = async (code: string) => (await node.status()).alarms.find((one) => one.code === code);
	const atRisk = (sectors?: string) =>
		bench.waitFor(`at risk: ${sectors}`, async () => (await alarm('sectors-at-risk'))?.facts['sectors'] === sectors);

	await bench.rule(t, 'an empty mount point that was never indexed raises alarms', async () => {
		await atRisk('3-4');
		assert.partialDeepStrictEqual((await alarm('sectors-at-risk'))?.facts, {
			node: 'store-1',
			path: b,
			powerBytes: 4096,
			deadline: 5,
		});
		assert.equal((await alarm('storage-unavailable'))?.subject, b);
		assert.match((await run('sectors', '--no-holder')).stdout, /2 sectors \(4 KiB\) without a usable copy/);
	});

	await bench.rule(t, 'the missed deadline shows in status, alarms, metrics, faults and deadlines', async () => {
		assert.match((await run('status')).stdout, /1 FAULTY[\s\S]*sectors-faulty/);
		assert.equal(await bench.metric('store-1', 'poster_miner_sectors', /"f01450",state="faulty"/), 1);
		assert.deepEqual((await json('faults')).faults, [
			{ miner: 'f01450', deadline: 1, partition: 0, sectors: [1], recovering: [] },
		]);
		assert.match((await run('deadlines')).stdout, /^ +1 +1 +- +1 +1 +0 +0 +5820/m);
		assert.equal((await json('deadlines', '48')).error.code, 'unknown-deadline');
	});

	await bench.rule(t, 'compute does not wait for a missing sector, although the chain is paused', async () => {
		const { code, stdout } = await run('compute', '--deadline', '5', '--strict', '--json');
		assert.partialDeepStrictEqual(
			{ code, ...JSON.parse(stdout) },
			{
				code: 1,
				state: 'done',
				partitions: [{ sectors: 2, skipped: [3] }],
				badSectors: [{ sector: 3, problems: [{ cause: 'missing', node: 'store-1', path: b }] }],
			},
		);
		assert.partialDeepStrictEqual(await json('compute', '--deadline', '6'), {
			state: 'failed',
			partitions: [{ skipped: [4] }],
		});
		assert.equal((await run('compute', '--deadline', '1', '--include-faulty', '--strict')).code, 0);
	});

	await bench.rule(t, 'a pre-check finds a corrupt replica, and a repair clears the alarm', async () => {
		await rm(b, { recursive: true });
		await rename(`${b}-away`, b);
		await atRisk(undefined);
		const replica = join(a, 'sealed/s-t01450-2');
		const healthy = await readFile(replica);
		await writeFile(replica, new Uint8Array(healthy.length));
		await cluster.chain.call('Devnet.Mine', [10, 0]);
		await atRisk('2');
		const { sectors } = await json('check', '--deadline', '5', '--only-bad');
		assert.equal(sectors.length, 1);
		assert.partialDeepStrictEqual(sectors[0].problems, [{ sector: 2, node: 'store-1', path: a, cause: 'failed' }]);
		await writeFile(replica, healthy);
		await atRisk(undefined);
	});

	await bench.rule(t, 'the paused chain shows as stalled', async () => {
		await bench.waitFor('the alarm', async () => (await alarm('chain-stalled')) !== undefined);
		assert.match((await run('status')).stdout, /State +the chain head is stalled/);
	});
	bench.finish();
});

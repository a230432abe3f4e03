/** The sector alarms and commands, seen from a node without a full node. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SECTOR_BYTES } from '../../../../../sim/whole/fakes/disk.ts';
import { alarmsOf, epochsOf, metricOf, TIMING } from '../../../../../sim/whole/steps/deadline-steps.ts';
import { json, raised, run } from '../../../../../sim/whole/steps/operator-steps.ts';
import { World } from '../../../../../sim/whole/world.ts';

const MINER = 1450;

test('an operator finds lost, damaged and faulty sectors from any node', async (t) => {
	using world = await World.create({
		...TIMING,
		miners: [{ id: MINER, deadlines: { 1: [1], 5: [2, 3], 6: [4] } }],
		machines: [
			{ name: 'chain-1', roles: ['chain'] },
			{
				name: 'store-1',
				roles: ['storage', 'prover'],
				disks: { '/mnt/a': { [MINER]: [1, 2] }, '/mnt/b': {} },
			},
		],
	});
	const node = world.machine('store-1');
	const [a, b] = node.disks;
	b.outage = 'unmounted';
	// The whole mesh is down across deadline 1.
	await world.skipTo(epochsOf(1).close + 2);
	for (const machine of world.machines) await machine.start();
	const risk = async () => (await alarmsOf(node, 'sectors-at-risk'))[0]?.facts;
	const atRisk = (sectors?: string) =>
		world.until(`at risk: ${sectors}`, async () => (await risk())?.sectors === sectors);

	await t.test('an empty mount point that was never indexed raises alarms', async () => {
		await atRisk('3-4');
		const expected = { node: 'store-1', path: b.path, powerBytes: 2 * SECTOR_BYTES, deadline: 5 };
		assert.partialDeepStrictEqual(await risk(), expected);
		assert.equal((await raised(world, node, 'storage-unavailable')).subject, b.path);
		assert.match(await run(node, 'sectors --no-holder'), /2 sectors \(64 GiB\) without a usable copy/);
	});

	await t.test('the missed deadline shows in status, alarms, metrics, faults and deadlines', async () => {
		assert.match(await run(node, 'status'), /1 FAULTY[\s\S]*sectors-faulty/);
		assert.equal(await metricOf(node, 'poster_miner_sectors', /"f01450",state="faulty"/), 1);
		assert.deepEqual((await json(node, 'faults')).faults, [
			{ miner: 'f01450', deadline: 1, partition: 0, sectors: [1], recovering: [] },
		]);
		assert.match(await run(node, 'deadlines'), /^ +1 +1 +- +1 +1 +0 +0 +5820/m);
		assert.equal((await json(node, 'deadlines 48', 1)).error.code, 'unknown-deadline');
	});

	await world.time.during(world.chain.parts.ticker.pause());
	await t.test('compute does not wait for a missing sector, although the chain is paused', async () => {
		assert.partialDeepStrictEqual(await json(node, 'compute --deadline 5 --strict', 1), {
			state: 'done',
			partitions: [{ sectors: 2, skipped: [3] }],
			badSectors: [{ sector: 3, problems: [{ cause: 'missing', node: 'store-1', path: b.path }] }],
		});
		const allMissing = { state: 'failed', partitions: [{ skipped: [4] }] };
		assert.partialDeepStrictEqual(await json(node, 'compute --deadline 6', 1), allMissing);
		await run(node, 'compute --deadline 1 --include-faulty --strict');
	});

	await t.test('the paused chain shows as stalled', async () => {
		await raised(world, node, 'chain-stalled');
		assert.match(await run(node, 'status'), /State +the chain head is stalled/);
	});

	world.chain.parts.ticker.resume();
	await t.test('a pre-check finds a corrupt replica, and a repair clears the alarm', async () => {
		b.outage = undefined;
		b.write(MINER, [3, 4]);
		await atRisk(undefined);
		a.write(MINER, [2], 'corrupt');
		await atRisk('2');
		const { sectors } = await json(node, 'check --deadline 5 --only-bad');
		assert.equal(sectors.length, 1);
		assert.partialDeepStrictEqual(sectors[0].problems, [{ sector: 2, node: 'store-1', path: a.path, cause: 'failed' }]);
		a.write(MINER, [2]);
		await atRisk(undefined);
	});
});

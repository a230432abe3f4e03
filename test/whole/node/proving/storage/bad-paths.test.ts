/** Storage paths that hang, are slow, or are known only to lotus-miner. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../../../../src/domain/limits.ts';
import { commROf, WINNING_TYPE } from '../../../../sim/whole/fakes/disk.ts';
import type { LotusMiner } from '../../../../sim/whole/programs/lotus.ts';
import { epochsOf, metricOf, TIMING, untilLanded } from '../../../../sim/whole/steps/deadline-steps.ts';
import { json, raised, run } from '../../../../sim/whole/steps/operator-steps.ts';
import { World } from '../../../../sim/whole/world.ts';

const MINER = 1450;
const disk = (...sectors: number[]) => ({ [MINER]: sectors });

test('a hung or slow path affects only the copies that are stored on it', async (t) => {
	const disks = { '/mnt/hung': disk(1, 2), '/mnt/slow': disk(3), '/mnt/near': disk(1, 4) };
	using world = await World.start({
		...TIMING,
		startEpoch: epochsOf(1).open,
		hasWinning: true,
		miners: [{ id: MINER, deadlines: { 3: [1, 2, 3, 4] }, partitionSectors: 2 }],
		machines: [
			{ name: 'main', roles: ['chain', 'submitter', 'storage', 'prover'], disks },
			{ name: 'other', roles: ['storage'], disks: { '/mnt/far': disk(2) } },
		],
	});
	const [node] = world.machines;
	const [hung, slow] = node.disks;

	await t.test('`sectors` shows the latency of each path and the coverage of the pre-check', async () => {
		await world.until('all paths were read', async () => {
			const [miner] = (await node.get('/status')).miners ?? [];
			return miner?.oneHolder === 2 && (await metricOf(node, 'poster_miner_sectors', /prechecked/)) === 4;
		});
		await world.until('the slow path has a speed', async () => {
			const [{ paths }] = (await json(node, 'sectors')).miners;
			return paths.find(({ path }) => path === slow.path)?.speed?.readMs === slow.readMs;
		});
		assert.match(await run(node, 'sectors'), /Pre-checked in the last \S+ \w+: 4 of 4 live sectors[\s\S]*Read ms/);
	});

	const isWarm = async () => (await node.get('/status')).proofTimes.some(({ slot }) => slot === 'winning');
	await world.until('the prover is warm', isWarm);
	hung.outage = 'hung';
	// Reading the sector on the slow path now takes 20 s.
	slow.readMs = 2_000;

	await t.test('a WinningPoSt uses the second copy, on the same node or on another', async () => {
		node.hardware.winningMs = 100;
		for (const sector of [1, 2]) {
			const request = { miner: MINER, proofType: WINNING_TYPE, randomness: '17'.repeat(32) };
			assert.ok((await node.post('/winning-post', { ...request, sector, commR: commROf(MINER, sector) })).proof);
		}
	});

	await t.test('the deadline is proven without a skipped sector, while the mount still hangs', async () => {
		await world.skipTo(epochsOf(3).open);
		const startMs = world.time.now;
		await untilLanded(world, [MINER], 3);
		assert.ok(world.time.now - startMs >= 18_000, 'the slow path was read');
		await world.skipTo(epochsOf(3).close + 2);
		assert.deepEqual(world.chain.faults(MINER), []);
	});

	await t.test('`sectors repair` reports that it did not search the hung path', async () => {
		await raised(world, node, 'storage-unavailable', /\/mnt\/hung is not responding/);
		// Sector 99 does not exist, so the command only searches the paths and starts no worker.
		const { unsearched } = await json(node, 'sectors repair 99', 1);
		assert.deepEqual(unsearched, [{ path: hung.path, reason: '/mnt/hung is not responding' }]);
	});
});

test("the alarm and `check` name a path that lotus-miner has, but that the node's config lacks", async () => {
	using world = await World.create({
		...TIMING,
		caller: 'lotus',
		miners: [{ id: MINER, mode: 'shadow', deadlines: { 9: [0, 1] } }],
		machines: [{ name: 'fixed', roles: ['chain', 'storage'], disks: { '/mnt/a': disk(0) }, hasAdapter: true }],
	});
	const [node] = world.machines;
	const [lotus] = world.callers as LotusMiner[];
	// The paths before /mnt/b fill a statement.
	const paths = [...Array(limits.extensionBytes / 6).fill('/mnt/c'), '/mnt/b'];
	Object.assign(lotus.server.methods, { StorageLocal: () => ({ ...paths, a: '/mnt/a' }) });
	await node.start();
	await raised(world, node, 'sectors-at-risk', / also has \/mnt\/c, \/mnt\/b, which/);
	assert.match(await run(node, 'check --deadline 9'), / also has \/mnt\/c, \/mnt\/b, which/);
});

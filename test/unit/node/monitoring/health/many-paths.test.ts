import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeId } from '../../../../../src/domain/ids.ts';
import { storagePaths } from '../../../../../src/node/base/config/config.ts';
import { INVENTORY } from '../../../../../src/node/proving/storage/sector-queries.ts';
import { healthWorld, MINER, partition } from '../../../../support/health-world.ts';

const speed = { readMs: 8, sectorsPerSecond: 3 };
const disks = (changes) =>
	Array.from({ length: 2000 }, (_, i) => ({ path: `/disk-${i}`, sectors: [], speed, ...changes[i] }));

test("a summary lists the miner's own paths, and the broken ones that have nobody's sectors", async () => {
	const world = healthWorld({ 2: [partition([1, 2])] });
	const broken = { problem: 'not mounted' };
	const store = world.storage('s1', ...disks({ 5: broken, 6: broken, 7: { sectors: [1] }, 1999: { sectors: [2] } }));
	store.scanOther(...disks({ 5: { sectors: [9] } }));
	assert.deepEqual(await world.pass(9), []);
	const row = { node: 's1', id: null, problem: null, sectors: 1 };
	assert.deepEqual(world.onProver.summaries()[0].paths, [
		{ ...row, path: '/disk-6', sectors: 0, ...broken },
		{ ...row, path: '/disk-7', speed },
		{ ...row, path: '/disk-1999', speed },
	]);
	store.scan(...disks({ 7: { sectors: [1] }, 1999: { sectors: [2], ...broken } }));
	assert.partialDeepStrictEqual(await world.pass(1), [{ code: 'sectors-at-risk', facts: { path: '/disk-1999' } }]);
});

test('an inventory repeats its paths only for a caller without their digest', async () => {
	const world = healthWorld({});
	world.storage('s1', ...disks({ 7: { sectors: [1] } }));
	const ask = (extra) =>
		world.ports.queries.ask(nodeId('s1'), INVENTORY, { miner: MINER, run: '', since: 0, ...extra });
	const { paths, digest } = await ask({ digest: '' });
	assert.equal(paths.length, 2001);
	const again = await ask({ digest });
	assert.deepEqual([again.paths, again.speeds], [[], [{ position: 7, speed }]]);
	assert.partialDeepStrictEqual((await ask({})).paths[1999], { path: '/disk-1999', problem: null, speed });
});

test('sectors that a node has yet to list raise an alarm only after ten minutes, and it says so', async () => {
	const world = healthWorld({ 2: [partition([1])] });
	world.storage('s1', { path: '/a', sectors: [], kind: 'slow', problem: 'a scan takes more than 30 s' });
	assert.deepEqual(await world.pass(20), []);
	const [{ facts }] = await world.pass(6);
	assert.match(facts.reason, /s1 is still listing its storage paths/);
	assert.match(facts.advice, /^Wait until s1 has listed/);
});

test('a node takes 4,096 paths, and says so when it gets more', async () => {
	const paths = Array.from({ length: 4097 }, (_, i) => `/disk-${i}`);
	assert.equal((await storagePaths({ paths: paths.slice(1) })).length, 4096);
	await assert.rejects(storagePaths({ paths }), { code: 'config-path', message: /has 4097 paths.* at most 4096/ });
});

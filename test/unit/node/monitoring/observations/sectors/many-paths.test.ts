import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../../../../../src/domain/limits.ts';
import { storagePaths } from '../../../../../../src/node/base/config/config.ts';
import { Inventory } from '../../../../../../src/node/monitoring/observations/sectors/copies/inventory.ts';
import { HealthMonitor } from '../../../../../../src/node/monitoring/observations/sectors/monitor.ts';
import { SELECT } from '../../../../../../src/node/monitoring/observations/sectors/wire.ts';
import { INVENTORY } from '../../../../../../src/node/proving/storage/sector-queries.ts';
import { holder, localMiners, MINER, partition } from '../../../../../support/local-miners.ts';

const speed = { readMs: 8, sectorsPerSecond: 3 };
const broken = { problem: 'not mounted' };
const disks = (changes) =>
	Array.from({ length: 2000 }, (_, i) => ({ path: `/disk-${i}`, sectors: [], speed, ...changes[i] }));

test("a summary lists the paths with the miner's sectors, and broken paths that list no sectors of any miner", async () => {
	const store = holder('s1', ...disks({ 5: broken, 6: broken, 7: { sectors: [1] }, 1999: { sectors: [2] } }));
	const miners = localMiners({ 2: [partition([1, 2])] }, [store]);
	store.scanOther(...disks({ 5: { sectors: [9] } }));
	assert.deepEqual(await miners.pass(9), []);
	const row = { node: 's1', id: null, problem: null, sectors: 1 };
	assert.deepEqual(miners.report().summary.paths, [
		{ ...row, path: '/disk-6', sectors: 0, ...broken },
		{ ...row, path: '/disk-7', speed },
		{ ...row, path: '/disk-1999', speed },
	]);
	store.scan(...disks({ 7: { sectors: [1] }, 1999: { sectors: [2], ...broken } }));
	assert.partialDeepStrictEqual(await miners.pass(1), [{ code: 'sectors-at-risk', facts: { path: '/disk-1999' } }]);
});

test('a storage node sends its list of paths only if the request lacks the current digest', async () => {
	const store = holder('s1', ...disks({ 7: { sectors: [1] } }));
	const ask = (extra) => store.ask(INVENTORY, { miner: MINER, run: '', since: 0, speeds: true, ...extra });
	const { paths, digest } = await ask({ digest: '' });
	assert.equal(paths.length, 2001);
	const again = await ask({ digest });
	assert.deepEqual([again.paths, again.speeds], [[], [{ position: 7, speed }]]);
});

test('a member gets the lists of a summary only when they change, and the speeds of many paths less often', async (t) => {
	const numbers = Array.from({ length: 400 }, (_, i) => i);
	const filled = (change) => numbers.map((i) => ({ path: `/disk-${i}`, sectors: [i], speed, ...(i === 7 && change) }));
	const store = holder('s1', ...filled({}));
	const miners = localMiners({ 2: [partition(numbers)] }, [store]);
	const ask = t.mock.fn((_peer, query, request) => miners.ask(query, request));
	const members = { miners: () => [MINER], chain: () => ['chain'] };
	const monitor = new HealthMonitor({
		members: { ...members, reportVersion: () => undefined },
		queries: { ask },
		alarms: { replace() {} },
		metrics: { gauge() {} },
	});
	const pass = async (epochs) => {
		await miners.pass(epochs);
		await monitor.poll(MINER, t.signal);
		assert.deepEqual(monitor.summaries(), [miners.report().summary]);
		const { summary } = await ask.mock.calls.at(-1).result;
		return [summary.deadlines.length, summary.paths.length];
	};
	await pass(1);
	const slow = { readMs: 900, sectorsPerSecond: 0.1 };
	store.scan(...filled({ speed: slow }));
	assert.deepEqual(await pass(1), [0, 0]);
	await pass(12);
	assert.deepEqual(monitor.summaries()[0].paths[7].speed, slow);
	store.scan(...filled({ problem: 'not mounted' }));
	assert.deepEqual(await pass(1), [48, 400]);
});

test("a storage node's speeds are fetched when it announces a change, but not for every fresh report", async (t) => {
	const store = holder('s1', { path: '/a', sectors: [1], speed });
	const inventory = new Inventory(store);
	const ask = t.mock.fn((_peer, query, request) => store.ask(query, request));
	for (const version of ['a', 'a', 'b']) {
		await inventory.poll({ ask }, { miner: MINER, speeds: false, fresh: true }, { ...store, version }, t.signal);
		assert.deepEqual(inventory.speeds.get('/a'), speed);
	}
	assert.deepEqual(
		ask.mock.calls.map((call) => call.arguments[2].speeds),
		[true, false, true],
	);
});

test('a selection counts all sectors, although it lists only the first or none', async () => {
	const numbers = Array.from({ length: 3 * limits.sectorsListed }, (_, i) => i);
	const store = holder('s1', { path: '/a', sectors: numbers });
	const miners = localMiners({ 2: [partition(numbers.slice(0, -1))], 3: [partition(numbers.slice(-1))] }, [store]);
	await miners.pass(1);
	const select = async (extra) =>
		(await miners.ask(SELECT, { miner: MINER, filter: { lose: 's1' }, ...extra })).map((row) => [
			row.count,
			row.sectors.length,
		]);
	assert.deepEqual(await select({}), [
		[numbers.length - 1, limits.sectorsListed],
		[1, 0],
	]);
	assert.deepEqual(await select({ countsOnly: true }), [
		[numbers.length - 1, 0],
		[1, 0],
	]);
	assert.deepEqual(await select({ deadline: 3 }), [[1, 1]]);
});

test('sectors that a node has yet to list raise an alarm only after ten minutes, and it says so', async () => {
	const store = holder('s1', { path: '/a', sectors: [], kind: 'slow', problem: 'a scan takes more than 30 s' });
	const miners = localMiners({ 2: [partition([1])] }, [store]);
	assert.deepEqual(await miners.pass(20), []);
	const [{ facts }] = await miners.pass(6);
	assert.match(facts.reason, /s1 is still listing its storage paths/);
	assert.match(facts.advice, /^Wait until s1 has listed/);
});

test('a node accepts 4,096 paths, and refuses more with an error that names the limit', async () => {
	const paths = Array.from({ length: 4097 }, (_, i) => `/disk-${i}`);
	assert.equal((await storagePaths({ paths: paths.slice(1) })).length, 4096);
	await assert.rejects(storagePaths({ paths }), { code: 'config-path', message: /has 4097 paths.* at most 4096/ });
});

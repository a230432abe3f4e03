import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { FullNodeWatch } from '../../../../../src/node/monitoring/health/full-node-watch.ts';
import { readDeadline, readFaults } from '../../../../../src/node/monitoring/health/reports.ts';
import { LOCATE, SELECT } from '../../../../../src/node/monitoring/health/wire.ts';
import { healthWorld, MINER, partition } from '../../../../support/health-world.ts';

const a = { path: '/a', sectors: [1, 2] };
const b = { path: '/b', sectors: [3, 70_000] };
const layout = () => ({ 2: [partition([1, 2])], 5: [partition([3])], 9: [partition([70_000])] });

test('an unavailable path raises an alarm with miner, sectors, node, path, power and time, until it returns', async () => {
	const world = healthWorld(layout());
	const store = world.storage('s1', a, b);
	assert.deepEqual(await world.pass(9), []);
	store.scan(a, { ...b, problem: 'not mounted' });
	const facts = {
		miner: 'f01000',
		sectors: '3,70000',
		node: 's1',
		path: '/b',
		powerBytes: 2 ** 36,
		deadline: 5,
		epochsLeft: 350,
	};
	assert.partialDeepStrictEqual(await world.pass(1), [{ code: 'sectors-at-risk', facts }]);
	store.scan(a, b);
	assert.deepEqual(await world.pass(1), []);
});

test('sectors that were never seen are blamed on the empty path', async () => {
	const world = healthWorld(layout());
	world.storage('s1', a, { ...b, sectors: [] });
	assert.partialDeepStrictEqual(await world.pass(4), [{ facts: { sectors: '3,70000', node: 's1', path: '/b' } }]);
});

test('sectors that were never seen point to a path that only lotus-miner knows', async () => {
	const world = healthWorld(layout());
	world.storage('s1', a);
	world.script.lotusPaths = ['/a', '/b'];
	const [{ facts }] = await world.pass(4);
	assert.match(facts.reason, /lotus-miner also has \/b, which no node lists/);
});

test('a deleted sector is reported with its last place', async () => {
	const world = healthWorld(layout());
	const store = world.storage('s1', a, b);
	await world.pass(1);
	store.scan(a, { ...b, sectors: [3] });
	assert.partialDeepStrictEqual(await world.pass(4), [{ facts: { sectors: '70000', node: 's1', path: '/b' } }]);
});

test('a node that stays down raises one alarm, and a restart raises none', async () => {
	const world = healthWorld(layout());
	world.storage('s1', a, b);
	await world.pass(1);
	world.stores.set('s1', { reachable: false, listed: Bitfield.empty });
	assert.deepEqual(await world.pass(2), []);
	assert.partialDeepStrictEqual(await world.pass(2), [{ facts: { count: 4, node: 's1', path: '/a,/b' } }]);
	world.storage('s1', b, a);
	assert.deepEqual(await world.pass(1), []);
});

test('paths with one storage id are one copy, and a release 0.1 node counts by its published holdings', async () => {
	const world = healthWorld(layout());
	world.storage('s1', { ...a, id: 'nfs' }, b, { path: '/c', sectors: [3] });
	world.storage('s2', { ...a, path: '/mnt', id: 'nfs' });
	world.stores.set('old', { reachable: true, listed: Bitfield.of([2]) });
	await world.pass(1);
	assert.partialDeepStrictEqual(world.onProver.summaries(), [{ noHolder: 0, oneHolder: 2, lostWith: { s1: 2 } }]);
	const found = await world.onProver.ask(LOCATE, { miner: MINER, sectors: [1, 2, 3, 4] });
	assert.deepEqual(
		found.map(({ copies, holders }) => `${copies}/${holders.length}`),
		['1/2', '2/3', '2/2', '0/0'],
	);
	for (const [filter, sectors] of [
		['one-holder', [1, 70_000]],
		[{ lose: 's1' }, [3, 70_000]],
		[{ lose: 's2' }, []],
	] as const) {
		const rows = await world.onProver.ask(SELECT, { miner: MINER, filter });
		assert.deepEqual(
			rows.flatMap((row) => row.sectors),
			sectors,
		);
	}
});

test('faults from before the start are reported, and are not at risk a second time', async () => {
	const world = healthWorld({ 1: [partition([1, 2, 3], [2, 3])] });
	world.storage('s1', a);
	const alarms = await world.pass(10);
	assert.equal(alarms.length, 1);
	assert.partialDeepStrictEqual(alarms, [{ code: 'sectors-faulty', facts: { sectors: '2-3', epochsLeft: 2860 } }]);
});

test('one query returns the faulty sectors of all deadlines', async () => {
	const world = healthWorld({ 1: [partition([1]), partition([2, 3], [3])], 5: [partition([4], [4])] });
	assert.deepEqual(await readFaults(world.onProver, MINER), [
		{ miner: `f0${MINER}`, deadline: 1, partition: 1, sectors: [3], recovering: [] },
		{ miner: `f0${MINER}`, deadline: 5, partition: 0, sectors: [4], recovering: [] },
	]);
});

test('in watch mode the other system declares recoveries, and a mesh without storage misses no copy', async () => {
	const world = healthWorld({ 1: [partition([1, 2, 3], [2, 3])] });
	world.script.mode = 'watch';
	const alarms = await world.pass(10);
	assert.deepEqual(
		alarms.map(({ code }) => code),
		['sectors-faulty'],
	);
	assert.match(alarms[0].facts.advice, /declares no recoveries in watch mode/);
});

test('a closed deadline is read at once and any other within 8 epochs, with at most 8 calls per epoch', async () => {
	const deadlines = { 0: [partition([1])], 40: [partition([2])] };
	const world = healthWorld(deadlines);
	await world.pass(60);
	world.script.partitionCalls = 0;
	deadlines[0] = [partition([1], [1])];
	await world.pass(1);
	assert.equal(world.onProver.summaries()[0]?.faulty, 1);
	deadlines[40] = [partition([2], [2])];
	await world.pass(8);
	assert.equal(world.onProver.summaries()[0]?.faulty, 2);
	assert.ok(world.script.partitionCalls <= 9 * 8);
});

test('a head that stands still is stalled after 10 epochs, until it moves', async () => {
	const world = healthWorld(layout());
	world.storage('s1', a, b);
	await world.pass(2);
	assert.deepEqual(await world.pass(9, 0), []);
	assert.partialDeepStrictEqual(await world.pass(1, 0), [
		{ code: 'chain-stalled', facts: { node: 'chain', deadline: 2, epochsLeft: 168 } },
	]);
	assert.deepEqual(await world.pass(1), []);
});

test('a head that moves is stalled if it lags the other chain nodes or, on a public network, the clock', async () => {
	const [lagging, syncing] = [healthWorld({}), healthWorld({}, true)];
	lagging.script.meshEpoch = 120;
	syncing.clock.advance(3_600_000);
	for (const world of [lagging, syncing]) {
		assert.partialDeepStrictEqual(await world.pass(1), [{ code: 'chain-stalled' }]);
		assert.deepEqual(await world.pass(1, 120), []);
	}
});

test('a stall at the first tipset of a network version is reported as an upgrade', async () => {
	const world = healthWorld({});
	world.script.version = 27;
	await world.pass(2);
	world.script.version = 28;
	await world.pass(1);
	assert.match((await world.pass(12, 0))[0].facts.reason, /paused at the network upgrade to version 28/);
	await world.pass(20);
	assert.match((await world.pass(12, 0))[0].facts.reason, /is stalled or syncing/);
});

test("a stall that concerns several miners carries no single miner's figures", () => {
	const options = { name: () => 'chain', head: () => ({ height: 100 }), meshEpoch: () => 120, epochMs: () => 30_000 };
	const deadlines = [
		{ index: 2, close: 180, provenPartitions: 0, duePartitions: 1, live: 4, faulty: 0, recovering: 0 },
	];
	const miners = ['f01000', 'f01001'].map((miner) => ({ miner, sectorSize: 2048, deadlines }));
	const [{ facts }] = new FullNodeWatch(healthWorld({}).clock, options).alarms(miners);
	assert.deepEqual(
		[facts.miner, facts.deadline, facts.powerBytes, facts.epochsLeft],
		[undefined, undefined, undefined, 60],
	);
	assert.doesNotMatch(facts.reason, /f0100/);
});

test('an unknown network version raises a warning', async () => {
	const world = healthWorld({});
	world.script.version = 99;
	assert.partialDeepStrictEqual(await world.pass(1), [{ code: 'network-version-unknown', facts: { version: 99 } }]);
});

test('a miner whose sectors another system reads is not at risk', async () => {
	assert.deepEqual(await healthWorld(layout()).pass(5), []);
});

test('every member learns the latest speed of each path, and the quality-adjusted power', async () => {
	const world = healthWorld(layout());
	world.script.power = 2n ** 62n;
	const store = world.storage('s1', a, b);
	for (const readMs of [0.4, 20]) {
		const speed = { readMs, sectorsPerSecond: 30.5 };
		store.scan(a, { ...b, speed });
		await world.pass(1);
		const [{ paths, qualityAdjustedBytes }] = world.onProver.summaries();
		assert.deepEqual([paths.map((path) => path.speed), qualityAdjustedBytes], [[undefined, speed], 2 ** 62]);
	}
});

test('the advice fits the cause, and names the node, the path and the sectors to repair', async () => {
	const failing =
		(failure: string, detail = 'test') =>
		async (world, store) => {
			store.disk.read = async () => ({ failure, detail });
			await world.onChain.check(MINER, Bitfield.of([1, 2]), world);
		};
	const repair = /^On s1, `poster-node sectors repair 1 2 --miner f01000` .* s-t01000-1 to \/a /;
	const causes = [
		[failing('short'), repair],
		[failing('unavailable', '/b is not responding'), /^Restore the mount or disk of \/b on s1\. .* repair 1 2 /],
		[failing('unavailable', '/a/sealed is not responding'), /^Restore the mount or disk of \/a on s1\. Then/],
		[failing('unreadable'), /^Check the disk of \/a on s1/],
		[(_, store) => store.scan({ ...a, problem: 'Permission denied' }, b), /^On s1, .* `chmod -R ug\+rX \/a`/],
		[(_, store) => store.scan({ ...a, sectors: [] }, b), repair],
		[(_, store) => store.scan(b), /^On s1, add \/a to storage\.paths again, .* `poster-node reload`\. If they[^`]*$/],
		[(_, store) => store.scan({ ...a, problem: 'hung' }, b), /^Restore the mount or disk of \/a on s1/],
		[(world) => world.stores.set('s1', { reachable: false, listed: null }), /^Run `poster-node start` on s1/],
	] as const;
	for (const [cause, advice] of causes) {
		const world = healthWorld(layout());
		const store = world.storage('s1', a, b);
		await world.pass(1);
		await cause(world, store);
		assert.match((await world.pass(4))[0].facts.advice, advice);
	}
});

test('the report of a deadline counts and locates its faulty sectors and those without a copy', async () => {
	const world = healthWorld({ 1: [partition([9])], 2: [partition([1, 2], [2]), partition([3, 4])] });
	world.storage('s1', a, { ...b, problem: 'hung' }, { path: '/c', sectors: [4] });
	await world.pass(1);
	assert.partialDeepStrictEqual(await readDeadline(world.onProver, MINER, 2), {
		partitions: [
			{ live: 2, faulty: 1, bad: 1 },
			{ live: 2, faulty: 0, bad: 1 },
		],
		bad: [
			{ sector: 2, state: 'faulty' },
			{ sector: 3, partition: 1, holders: [{ path: '/b', problem: 'hung' }] },
		],
		badCount: 2,
	});
});

test('risks beyond the limit are counted in the first alarm', async () => {
	const sectors = Array.from({ length: limits.riskAlarms + 3 }, (_, sector) => sector);
	const world = healthWorld({ 20: [partition(sectors)] });
	const disks = sectors.map((sector) => ({ path: `/${sector}`, sectors: [sector] }));
	const { scan } = world.storage('disks', ...disks);
	await world.pass(1);
	scan(...disks.map((disk) => ({ ...disk, problem: 'not mounted' })));
	const alarms = await world.pass(limits.riskDelayEpochs + 2);
	assert.deepEqual(
		alarms.flatMap(({ facts }) => facts.omitted ?? []),
		[3],
	);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../../../../src/domain/bitfield.ts';
import { limits } from '../../../../../../src/domain/limits.ts';
import { incidentsOf } from '../../../../../../src/node/monitoring/alarms/describe.ts';
import { RISK_DELAY_EPOCHS } from '../../../../../../src/node/monitoring/observations/sectors/miner-watch.ts';
import {
	readDeadline,
	readFaults,
} from '../../../../../../src/node/monitoring/observations/sectors/reports/reports.ts';
import { LOCATE, SELECT } from '../../../../../../src/node/monitoring/observations/sectors/wire.ts';
import { checkOn, holder, localMiners, MINER, partition } from '../../../../../support/local-miners.ts';

/** The reports ask a chain node through this part of `HealthMonitor`. */
const monitorOf = ({ ask, members }) => ({ ask, ports: { members } });

const a = { path: '/a', sectors: [1, 2] };
const b = { path: '/b', sectors: [3, 70_000] };
const layout = () => ({ 2: [partition([1, 2])], 5: [partition([3])], 9: [partition([70_000])] });

test('the alarm for sectors that were never seen names a path that only lotus-miner reads', async () => {
	const store = holder('s1', a);
	const miners = localMiners(layout(), [store]);
	miners.inputs.softwarePaths = ['/a', '/b'];
	const [{ facts }] = await miners.pass(4);
	assert.match(facts.reason, / also has \/b, which no storage node reads/);
});

test('a deleted sector is reported with its last place', async () => {
	const store = holder('s1', a, b);
	const miners = localMiners(layout(), [store]);
	await miners.pass(1);
	store.scan(a, { ...b, sectors: [3] });
	assert.partialDeepStrictEqual(await miners.pass(4), [{ facts: { sectors: '70000', node: 's1', path: '/b' } }]);
});

test('paths with one storage id are one copy', async () => {
	const miners = localMiners(layout(), [
		holder('s1', { ...a, id: 'nfs' }, b, { path: '/c', sectors: [3] }),
		holder('s2', { ...a, path: '/mnt', id: 'nfs' }),
		holder('s3', { path: '/d', sectors: [2] }),
	]);
	await miners.pass(1);
	assert.partialDeepStrictEqual(miners.report().summary, { noHolder: 0, oneHolder: 2, lostWith: { s1: 2 } });
	const found = await miners.ask(LOCATE, { miner: MINER, sectors: [1, 2, 3, 4] });
	assert.deepEqual(
		found.map(({ copies, holders }) => `${copies}/${holders.length}`),
		['1/2', '2/3', '2/2', '0/0'],
	);
	for (const [filter, sectors] of [
		['one-holder', [1, 70_000]],
		[{ lose: 's1' }, [3, 70_000]],
		[{ lose: 's2' }, []],
	] as const) {
		const rows = await miners.ask(SELECT, { miner: MINER, filter });
		assert.deepEqual(
			rows.flatMap((row) => row.sectors),
			sectors,
		);
	}
});

test('sectors that were faulty before the start raise sectors-faulty, and not sectors-at-risk as well', async () => {
	const store = holder('s1', a);
	const miners = localMiners({ 1: [partition([1, 2, 3], [2, 3])] }, [store]);
	const alarms = await miners.pass(10);
	assert.equal(alarms.length, 1);
	assert.partialDeepStrictEqual(alarms, [{ code: 'sectors-faulty', facts: { sectors: '2-3', epochsLeft: 2860 } }]);
});

test('the fix for faulty sectors checks the deadline with a lost file, although another has the next cutoff', async () => {
	// With many good faults, the lost one is not among those that the alarm names.
	for (const good of [[1], [...Array(2 * limits.sectorsNamed).keys()]]) {
		const store = holder('s1', { path: '/a', sectors: good });
		const miners = localMiners({ 5: [partition(good, good)], 9: [partition([900], [900])] }, [store]);
		const [{ fix, deadline }] = incidentsOf(await miners.pass(10), 'chain', String, 0);
		assert.equal(deadline, 5);
		assert.match(fix, /check --miner f01000 --deadline 9 --faulty/);
	}
});

test('the fix for new faults with good files checks those, and also leads to the older faults without a copy', async () => {
	const deadlines = { 0: [partition([1])], 9: [partition([900], [900])] };
	const miners = localMiners(deadlines, [holder('s1', a)]);
	const fixAfter = async (epochs) => incidentsOf(await miners.pass(epochs), 'chain', String, 0)[0].fix;
	assert.doesNotMatch(await fixAfter(10), /--no-holder/);
	deadlines[0] = [partition([1], [1])];
	assert.match(await fixAfter(60), /`poster-node sectors --no-holder`.*check --miner f01000 --deadline 0 --faulty/);
});

test('faults that come one after the other get the nearest cutoff, and a fix for every deadline', async () => {
	const deadlines = { 0: [partition([10])], 1: [partition([11])], 2: [partition([12])] };
	const miners = localMiners(deadlines, [holder('s1', a)]);
	await miners.pass(10);
	let alarms = [];
	for (const index of [0, 1, 2]) {
		deadlines[index] = [partition([10 + index], [10 + index])];
		alarms = await miners.pass(60);
	}
	const [{ fix, detail }] = incidentsOf(alarms, 'chain', String, 0);
	assert.match(detail, /next cutoff for recoveries, that of deadline 0,/);
	assert.match(fix, /--deadline 0 --faulty.*the other deadlines: 1, 2\./);
});

test('one query returns the faulty sectors of all deadlines', async () => {
	const miners = localMiners({ 1: [partition([1]), partition([2, 3], [3])], 5: [partition([4], [4])] });
	await miners.pass(1);
	assert.deepEqual(await readFaults(monitorOf(miners), MINER), [
		{ miner: `f0${MINER}`, deadline: 1, partition: 1, sectors: [3], recovering: [] },
		{ miner: `f0${MINER}`, deadline: 5, partition: 0, sectors: [4], recovering: [] },
	]);
});

test('in watch mode without storage nodes, faults raise one alarm, which leaves the recovery to the miner software', async () => {
	const miners = localMiners({ 1: [partition([1, 2, 3], [2, 3])] });
	miners.inputs.mode = 'watch';
	const alarms = await miners.pass(10);
	assert.deepEqual(
		alarms.map(({ code }) => code),
		['sectors-faulty'],
	);
	assert.match(alarms[0].facts.advice, /make your miner software declare/);
});

test('a closed deadline is read at once and any other within 8 epochs, with at most 8 calls per epoch', async () => {
	const deadlines = { 0: [partition([1])], 40: [partition([2])] };
	const miners = localMiners(deadlines);
	await miners.pass(60);
	miners.inputs.partitionCalls = 0;
	deadlines[0] = [partition([1], [1])];
	await miners.pass(1);
	assert.equal(miners.report().summary.faulty, 1);
	deadlines[40] = [partition([2], [2])];
	await miners.pass(8);
	assert.equal(miners.report().summary.faulty, 2);
	assert.ok(miners.inputs.partitionCalls <= 9 * 8);
});

test('a miner without storage nodes has no sector alarm, because the miner software reads its sectors', async () => {
	assert.deepEqual(await localMiners(layout()).pass(5), []);
});

test('a hung path, a read error and a path that left the config each get their own advice', async () => {
	const failing =
		(failure: string, detail = 'test') =>
		async (store) => {
			store.read = async () => ({ failure, detail });
			await checkOn([store], [1, 2]);
		};
	const causes = [
		[failing('unavailable', '/b is not responding'), /^Restore the mount or disk of \/b on s1\. .* repair 1 2 /],
		[failing('unavailable', '/a/sealed is not responding'), /^Restore the mount or disk of \/a on s1\.$/],
		[
			failing('unavailable', '/a/sealed/s-t01000-1: Input/output error (os error 5)'),
			/^Check the disks and any file server behind \/a on s1\. If only these files/,
		],
		[failing('unreadable'), /^Check the disk of \/a on s1/],
		[(store) => store.scan(b), /^On s1, add \/a again, .* `poster-node reload`\. If they[^`]*$/],
	] as const;
	for (const [cause, advice] of causes) {
		const store = holder('s1', a, b);
		const miners = localMiners(layout(), [store]);
		await miners.pass(1);
		await cause(store);
		assert.match((await miners.pass(4))[0].facts.advice, advice);
	}
});

test('the report of a deadline counts and locates its faulty sectors and those without a copy', async () => {
	const store = holder('s1', a, { ...b, problem: 'hung' }, { path: '/c', sectors: [4] });
	const miners = localMiners({ 1: [partition([9])], 2: [partition([1, 2], [2]), partition([3, 4])] }, [store]);
	await miners.pass(1);
	assert.partialDeepStrictEqual(await readDeadline(monitorOf(miners), MINER, 2), {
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

test('with 40 miners, few alarms count all sectors of a dead enclosure at once, and a later loss is told apart', async () => {
	const sectors = Array.from({ length: 60 }, (_, sector) => sector);
	const disks = sectors.map((sector) => ({ path: `/${sector}`, sectors: [sector] }));
	const [server, other] = [holder('server', ...disks), holder('other', { path: '/z', sectors: [60, 61, 62] })];
	const miners = localMiners({ 20: [partition([...sectors, 60, 61, 62])] }, [server, other]);
	miners.inputs.rosterMiners = Array.from({ length: 40 }, (_, i) => MINER + i);
	const countsAfter = async (epochs) =>
		Object.fromEntries((await miners.pass(epochs)).map(({ subject, facts }) => [subject, facts.count]));
	await miners.pass(1);
	server.scan(...disks.map((disk) => ({ ...disk, problem: 'not mounted' })));
	const enclosure = {
		'f01000 server:/0': 1,
		'f01000 server:/1': 1,
		'f01000 server:/2': 1,
		'f01000 server (other paths)': 57,
	};
	assert.deepEqual(await countsAfter(1), enclosure);
	other.scan({ path: '/z', sectors: [62] });
	assert.deepEqual(await countsAfter(RISK_DELAY_EPOCHS + 2), { ...enclosure, 'f01000 other (other paths)': 2 });
});

test('the alarms count all sectors that the miner software will skip, or say that there are more', async () => {
	const sectors = Array.from({ length: 60 }, (_, sector) => 2 * sector);
	const store = holder('s1', ...sectors.map((sector) => ({ path: `/${sector}`, sectors: [sector] })));
	const miners = localMiners({ 20: [partition(sectors)] }, [store]);
	miners.inputs.mode = 'watch';
	for (const length of [60, limits.unindexedRuns]) {
		miners.members.unindexed = () => ({ sectors: Bitfield.of(Array.from({ length }, (_, i) => 2 * i)), paths: [] });
		const { facts } = (await miners.pass(1)).at(-1);
		assert.deepEqual([facts.count, facts.reason.includes('at least')], [60 - limits.riskAlarms, length > 60]);
	}
});

/** The sector alarms depend on what came before: old faults, recent sealing, earlier losses and restarts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../../../../src/domain/bitfield.ts';
import { PosterError } from '../../../../../../src/domain/errors.ts';
import { limits } from '../../../../../../src/domain/limits.ts';
import { LOSS_SECTORS } from '../../../../../../src/node/monitoring/observations/sectors/copies/loss-records.ts';
import { checkOn, holder, localMiners, MINER, partition } from '../../../../../support/local-miners.ts';

const a = { path: '/a', sectors: [1, 2] };
const b = { path: '/b', sectors: [3, 4] };
const ALL = [1, 2, 3, 4];
const range = (length: number) => Array.from({ length }, (_, index) => index);
const counts = (alarms) => Object.fromEntries(alarms.map(({ subject, facts }) => [subject, facts.count]));

/** Checks the sectors on the node, whose reads all end in `failure`. Without a failure, they succeed. */
async function read(store, sectors: number[], failure?: string, more = {}) {
	store.read = async () => (failure ? { failure, detail: 'test', ...more } : { proof: new Uint8Array() });
	await checkOn([store], sectors);
}

test('faults are critical until all are declared recovered, also after a restart and on another chain node', async () => {
	const deadlines = { 30: [partition(ALL, [1])] };
	const miners = localMiners(deadlines, [holder('s1', a, b)]);
	const after = async (faults: number[], recovering: number[] = []) => {
		deadlines[30] = [{ ...partition(ALL, faults), recovering: Bitfield.of(recovering) }];
		const [{ facts }] = await miners.pass(8);
		return `${facts.severity ?? 'critical'} ${facts.sectors} ${facts.path}`;
	};
	assert.equal(await after([1]), 'critical 1 /a');
	miners.restart();
	assert.equal(await after([1]), 'critical 1 /a');
	assert.equal(await after([1, 2]), 'critical 2 and 1 more /a');
	assert.equal(await after([1, 2, 3]), 'critical 3 and 2 more /b');
	assert.equal(await after([1, 2, 3], [1, 2, 3]), 'warning 1-3 /a');
	assert.equal(await after([3], [3]), 'warning 3 /b');
	miners.restart('another chain node');
	assert.equal(await after([1]), 'critical 1 /a');
});

test('the alarm for faults gives the first termination date as far as it is known, and blames no empty path', async () => {
	for (const [faults, terminations, text] of [
		[[5, 6], { 5: 9 * 2880, 6: 3 * 2880 }, /terminates the first on 1970-01-04\./],
		[range(99), range(99).fill(2880), /terminates the first on 1970-01-02 or earlier\./],
		[[5], {}, /termination date is unknown/],
	] as const) {
		const miners = localMiners({ 30: [partition(faults, faults)] }, [holder('s1', { path: '/new', sectors: [] })]);
		miners.inputs.terminations = terminations;
		const [{ facts }] = await miners.pass(1);
		assert.match(facts.reason, text);
		assert.doesNotMatch(JSON.stringify(facts), /s1|\/new/);
	}
});

test('a new sector without files is not at risk until its challenge comes near, but an old one is', async () => {
	const miners = localMiners({ 3: [partition(ALL)] }, [holder('s1', a)]);
	miners.inputs.replicaEpochs = { 4: 1 };
	assert.deepEqual(counts(await miners.pass(112)), { f01000: 1 });
	assert.partialDeepStrictEqual(miners.report().summary, { atRisk: 1, noHolder: 2, arriving: 1 });
	assert.deepEqual(counts(await miners.pass(1)), { f01000: 2 });
});

test('an updated sector is not at risk while its files arrive, but is if they fail afterwards', async () => {
	const store = holder('s1', a);
	const miners = localMiners({ 30: [partition([1, 2])] }, [store]);
	miners.inputs.replicaEpochs = { 1: 1, 2: 1 };
	await miners.pass(1);
	await read(store, [1], 'short');
	for (const [count, ...outcome] of [[1, 'mismatch'], [1, 'short', { arriving: '/a/update' }], [1], [2, 'mismatch']]) {
		await read(store, [2], ...outcome);
		assert.deepEqual(counts(await miners.pass(4)), { 'f01000 s1:/a': count }, JSON.stringify(outcome));
	}
});

test('the loss of the last mirror names that mirror, also after a restart of the chain node', async () => {
	for (const loss of [{ sectors: [] }, { problem: 'not mounted' }]) {
		const off = holder('off', a);
		const last = holder('last', { ...a, path: '/b' });
		const miners = localMiners({ 30: [partition([1, 2])] }, [off, last]);
		await miners.pass(1);
		off.reachable = false;
		await miners.pass(1);
		last.scan({ ...a, path: '/b', ...loss });
		for (const _run of range(2)) {
			const [{ subject, facts }] = await miners.pass(4);
			assert.deepEqual([subject, facts.node, facts.path], ['f01000 last:/b', 'last', '/b']);
			assert.match(facts.reason, /at risk, first in deadline 30\.$/);
			miners.restart();
		}
	}
});

test('a damaged sector keeps its alarm while its node is down, and is not healthy before the node has answered', async () => {
	const store = holder('s1', a, b);
	const miners = localMiners({ 30: [partition(ALL)] }, [store]);
	await read(store, [1], 'short');
	await miners.pass(1);
	store.reachable = false;
	assert.deepEqual(counts(await miners.pass(4)), { 'f01000 s1:/a': 1, 'f01000 s1': 3 });
	store.reachable = true;
	store.ask = () => Promise.reject(new PosterError('storage-scanning', 'test'));
	miners.restart();
	await miners.pass(1);
	assert.ok(miners.report().summary.atRisk > 0);
});

test('a node remembers a damaged sector even if its mount goes away', async () => {
	const store = holder('s1', { path: '/b', sectors: [5000] });
	await read(store, [5000], 'short', { detail: '/b/sealed' });
	await read(store, [5000], 'unavailable');
	await store.sectors.save();
	assert.ok((await store.damage.load(1000)).some(({ sector }) => sector.number === 5000));
});

test('the alarm for sectors that were never seen stays raised when a node begins to list its paths', async () => {
	const store = holder('s1', a);
	const miners = localMiners({ 30: [partition(ALL)] }, [store]);
	await miners.pass(4);
	store.ask = () => Promise.reject(new PosterError('storage-scanning', 'test'));
	assert.deepEqual(counts(await miners.pass(1)), { f01000: 2 });
});

test('a new loss is named and counted even beyond the limit of alarms, and is announced again when it grows', async () => {
	const disks = range(limits.riskAlarms + 2).map((at) => ({ path: `/${at}`, sectors: [2 * at, 2 * at + 1] }));
	const dead = disks.map((disk) => ({ ...disk, problem: 'not mounted' }));
	const store = holder('new', { path: '/z', sectors: [100, 101] });
	const live = [...range(2 * disks.length), 100, 101];
	const miners = localMiners({ 30: [partition([...live, 102])] }, [holder('old', ...dead), store]);
	store.scan({ path: '/z', sectors: [100, 101, 102] });
	await miners.pass(4);
	for (const sectors of [[101, 102], [102]]) {
		const notice = miners.essentials();
		store.scan({ path: '/z', sectors });
		const alarms = await miners.pass(4);
		assert.partialDeepStrictEqual(alarms, [{ facts: { node: 'new', path: '/z' } }]);
		assert.equal(
			alarms.reduce((sum, { facts }) => sum + facts.count, 0),
			miners.report().summary.atRisk,
		);
		assert.notDeepEqual(miners.essentials(), notice);
	}
});

test('a chain node warns once if it cannot record the place of every lost file', async () => {
	const disks = range(limits.riskAlarms + 1).map((at) => ({ path: `/${at}`, sectors: [at] }));
	const store = holder('s1', ...disks);
	const miners = localMiners({ 30: [partition(range(disks.length))] }, [store]);
	await miners.pass(1);
	for (const [kept, warnings] of [
		[1, 0],
		[0, 1],
	]) {
		store.scan(...disks.map((disk, at) => (at < kept ? disk : { ...disk, sectors: [] })));
		await miners.pass(4);
		assert.equal(miners.warnings.length, warnings);
	}
});

test('a restarted chain node knows the place of more lost sectors than one entry of its record holds', async () => {
	const sectors = range(LOSS_SECTORS + 1);
	const store = holder('s1', { path: '/a', sectors });
	const miners = localMiners({ 30: [partition(sectors)] }, [store]);
	await miners.pass(1);
	store.scan({ path: '/a', sectors: [] });
	await miners.pass(1);
	miners.restart();
	assert.deepEqual(counts(await miners.pass(4)), { 'f01000 s1:/a': sectors.length });
});

test('the count is a lower bound once a storage node remembers no more failed sectors', async () => {
	const sectors = range(limits.failedSectors + 1);
	const store = holder('s1', { path: '/a', sectors });
	const miners = localMiners({ 30: [partition(sectors)] }, [store]);
	const fail = (number) =>
		store.sectors.noteFailure({ miner: MINER }, { number }, { failure: 'failed', detail: 'test' });
	sectors.slice(2).forEach(fail);
	assert.match((await miners.pass(1))[0].facts.reason, /^16383 sectors/);
	[0, 1].forEach(fail);
	assert.match((await miners.pass(1))[0].facts.reason, /^At least 16384 sectors.*s1 remembers no more.*check/);
});

test('an index that is wrong about more stores than are listed gets the advice for the index on all', async () => {
	const disks = range(limits.riskAlarms + 1).map((at) => ({ path: `/${at}`, id: `id-${at}`, sectors: [at] }));
	const miners = localMiners({ 30: [partition(range(disks.length))] }, [holder('s1', ...disks)]);
	miners.inputs.mode = 'shadow';
	const undeclared = { stores: disks.slice(1).map(({ id }) => id), advice: 'Redeclare.' };
	miners.members.unindexed = () => ({ sectors: Bitfield.of(range(disks.length)), paths: [], undeclared });
	assert.deepEqual(new Set((await miners.pass(1)).map(({ facts }) => facts.advice)), new Set(['Redeclare.']));
});

test('an updated sector that loses its files is at risk, even if another node still has the old replica', async () => {
	const sealed = holder('sealed', a);
	const updated = holder('updated', a);
	const miners = localMiners({ 30: [partition([1])] }, [sealed, updated]);
	miners.inputs.replicaEpochs = { 1: 1 };
	await read(sealed, [1], 'mismatch');
	await miners.pass(1);
	updated.scan({ ...a, sectors: [] });
	assert.deepEqual(counts(await miners.pass(4)), { 'f01000 updated:/a': 1 });
});

test('a path that lists no sector is not called empty, because it may have replicas without their caches', async () => {
	const miners = localMiners({ 3: [partition(ALL)] }, [holder('s1', { path: '/replicas', sectors: [] })]);
	const [{ facts }] = await miners.pass(8);
	assert.match(facts.reason, /s1:\/replicas has no sector with both its replica and its cache/);
	assert.doesNotMatch(JSON.stringify(facts), /empty/);
});

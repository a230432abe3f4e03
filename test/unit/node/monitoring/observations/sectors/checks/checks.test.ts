import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../../../../../src/domain/bitfield.ts';
import type { CheckResult } from '../../../../../../../src/node/monitoring/observations/sectors/api.ts';
import { CHECK_ANSWER_MS } from '../../../../../../../src/node/proving/storage/local-sectors.ts';
import { checkOn, holder, localMiners, partition } from '../../../../../../support/local-miners.ts';
import { until } from '../../../../../../support/until.ts';

const GOOD = { proof: new Uint8Array() };
const CORRUPT = { failure: 'failed', detail: 'corrupt' } as const;
const range = (start: number, end: number) => [...Bitfield.ofBounds([start, end])];

test('a sector is good if any copy is, and every failed copy is named, across batches', async () => {
	const store = holder('s1', { path: '/a', sectors: range(0, 2400) });
	store.read = async (sector) => (sector === 1 || sector === 2399 ? CORRUPT : GOOD);
	const down = { name: 'down', reachable: false, listed: Bitfield.of([2400]) };
	const holders = [store, holder('s2', { path: '/b', sectors: [1] }), down];
	const { good, bad, problems } = await checkOn(holders, range(0, 2401));
	assert.deepEqual([good.size, [...bad]], [2399, [2399, 2400]]);
	assert.deepEqual(
		problems.map(({ sector, node, path, cause }) => `${sector} ${node} ${path} ${cause}`),
		['1 s1 /a failed', '2399 s1 /a failed', '2400 down null unavailable'],
	);
});

test('a read that finishes between two requests counts, and is not repeated', async () => {
	let reads = 0;
	const late = Promise.withResolvers();
	const store = holder('s1', { path: '/a', sectors: [1] });
	store.read = async () => (reads++ === 0 ? late.promise : CORRUPT);
	const checked = checkOn([store], [1]);
	await until('the read has begun', () => reads === 1);
	store.clock.advance(CHECK_ANSWER_MS);
	await new Promise(setImmediate);
	late.resolve(GOOD);
	assert.deepEqual([...(await checked).good], [1]);
});

test('a partly damaged sector stays bad until the challenge that failed passes', async () => {
	const store = holder('s1', { path: '/a', sectors: [1] });
	const miners = localMiners({ 3: [partition([1])] }, [store]);
	const seen: string[] = [];
	store.read = async (_, randomness) => {
		seen.push(randomness);
		return randomness === seen[0] ? CORRUPT : GOOD;
	};
	for (const _ of [1, 2]) assert.equal((await checkOn([store], [1])).bad.size, 1);
	assert.equal(new Set(seen).size, 2, 'each check draws new challenges');
	await store.sectors.recheck();
	assert.match(String((await miners.pass(1))[0]?.facts['reason']), /a check failed: corrupt/);
	store.read = async () => GOOD;
	await store.sectors.recheck();
	assert.deepEqual(await miners.pass(1), []);
});

test('the sectors of a hung path do not keep healthy ones from passing their check', async () => {
	const store = holder('s1', { path: '/a', sectors: range(0, 2000) });
	store.read = async (sector) => (sector < 1900 ? new Promise(() => undefined) : GOOD);
	let result: CheckResult | undefined;
	void checkOn([store], range(0, 2000)).then((checked) => {
		result = checked;
	});
	await until('the check has ended', () => {
		store.clock.advance(CHECK_ANSWER_MS);
		return result !== undefined;
	});
	assert.deepEqual([...result.good], range(1900, 2000));
});

test('a repaired sector passes at the next poll, however many failed on another path', async () => {
	const store = holder('s1', { path: '/a', sectors: range(0, 100) }, { path: '/b', sectors: [100] });
	const miners = localMiners({ 3: [partition(range(0, 101))] }, [store]);
	const failing = (sector: number) => ({ failure: 'unreadable', detail: sector < 100 ? '/a/sealed' : '/b/sealed' });
	store.read = async (sector) => failing(sector);
	for (const some of [range(0, 100), [100]]) await checkOn([store], some);
	store.read = async (sector) => (sector < 100 ? failing(sector) : GOOD);
	await store.sectors.recheck();
	await miners.pass(1);
	assert.equal(miners.report().summary.noHolder, 100);
});

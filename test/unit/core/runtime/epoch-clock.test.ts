import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isClosed } from '../../../../src/core/deadlines/index.ts';
import { createEpochClock, type EpochClock, learnInterval } from '../../../../src/core/runtime/epoch-clock.ts';
import { currentEpoch, longEpochMs, msUntil, shortEpochMs } from '../../../../src/core/runtime/index.ts';
import { pastNoReturn } from '../../../../src/core/slots/index.ts';
import { ClaimBench, itemOf, leaseOf } from '../../../support/claim-bench.ts';
import { idleRecord } from '../../../support/core.ts';

function heads(clock: EpochClock, intervals: readonly number[]): void {
	let at = 0;
	let epoch = 0;
	for (const ms of intervals) {
		const before = { epoch, at };
		at += ms;
		epoch++;
		learnInterval(clock, before, { epoch, at });
	}
}

test('the guessed epoch duration applies for five heads, and a configured one always', () => {
	const clock = createEpochClock(null, 30_000);
	heads(clock, [500, 500, 500, 500]);
	assert.equal(longEpochMs(clock), 30_000);
	heads(clock, [500]);
	assert.equal(longEpochMs(clock), 500);
	const fixed = createEpochClock(30_000, 1);
	heads(fixed, [500, 500, 500, 500, 500, 500]);
	assert.equal(longEpochMs(fixed), 30_000);
});

test('the long and short estimates are the higher and lower median', () => {
	const clock = createEpochClock(null, 30_000);
	heads(clock, [...Array<number>(40).fill(1_000), ...Array<number>(5).fill(4_000)]);
	assert.equal(longEpochMs(clock), 4_000);
	assert.equal(shortEpochMs(clock), 1_000);
});

test('a burst of heads after a pause does not shorten the estimate', () => {
	const clock = createEpochClock(null, 30_000);
	heads(clock, [...Array<number>(5).fill(30_000), 200_000, ...Array<number>(7).fill(0), 30_000]);
	assert.deepEqual([longEpochMs(clock), shortEpochMs(clock)], [30_000, 30_000]);
});

test('null rounds do not lengthen the estimate', () => {
	const clock = createEpochClock(null, 30_000);
	for (let i = 0; i < 5; i++)
		learnInterval(clock, { epoch: i * 4, at: i * 4_000 }, { epoch: i * 4 + 4, at: i * 4_000 + 4_000 });
	assert.equal(longEpochMs(clock), 1_000);
});

test('the time until an epoch keeps running when the full node stalls', () => {
	const clock = createEpochClock(1_000, 1_000);
	assert.equal(msUntil(clock, 10, 0, 1_000), null);
	clock.own = { epoch: 100, at: 5_000 };
	assert.equal(currentEpoch(clock, 5_900), 100);
	assert.equal(msUntil(clock, 103, 5_900, 1_000), 2_100);
	assert.equal(msUntil(clock, 103, 15_000, 1_000), -7_000);
});

test('peer reports replace a stalled local head', () => {
	const clock = createEpochClock(1_000, 1_000);
	clock.own = { epoch: 100, at: 0 };
	clock.others = { epoch: 150, at: 100_000 };
	assert.equal(currentEpoch(clock, 50_000), 100);
	assert.equal(currentEpoch(clock, 101_500), 151);
});

test('if two chain nodes disagree, the lower epoch decides the close and the higher one the urgency', () => {
	const bench = new ClaimBench({ others: 1 });
	const item = itemOf(0);
	bench.beacon('p', [leaseOf(item)]);
	bench.announce(item);
	const body = idleRecord({ chain: true, slots: 0 });
	const work = bench.state.partitions.get(item.id);
	assert.ok(work !== undefined);
	bench.receive('a', { kind: 'rec', body }, item.close + 10);
	assert.equal(isClosed(bench.state, work), false, 'b still tells of a time before');
	assert.equal(pastNoReturn(bench.state, work, 0), true);
	bench.receive('b', { kind: 'rec', body }, item.close + 10);
	assert.equal(isClosed(bench.state, work), true);
});

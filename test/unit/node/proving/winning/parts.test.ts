/** Hedged requests, rate limits and pauses for WinningPoSt. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { CoreReader } from '../../../../../src/core/reader.ts';
import { createEpochClock } from '../../../../../src/core/runtime/epoch-clock.ts';
import { PhaseWatch } from '../../../../../src/node/proving/prover/phase-watch.ts';
import { EpochBudget } from '../../../../../src/node/proving/winning/epoch-budget.ts';
import { firstGood } from '../../../../../src/node/proving/winning/first-good.ts';
import { WINNING_UNKNOWN_EPOCH_MS } from '../../../../../src/node/proving/winning/start.ts';
import { WINNING_PAUSE_MS, WindowPause } from '../../../../../src/node/proving/winning/window-pause.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { until } from '../../../../support/until.ts';

const never = new AbortController().signal;

/** An attempt that the test settles. */
function way(name: string, begun: string[]) {
	const end = Promise.withResolvers<string>();
	const aborted: { signal?: AbortSignal } = {};
	const run = (signal: AbortSignal): Promise<string> => {
		begun.push(name);
		aborted.signal = signal;
		return end.promise;
	};
	return { go: run, patienceMs: 2_000, end, aborted };
}

test('a failed attempt starts the next, and the first success aborts the rest', async () => {
	const clock = new ManualClock();
	const begun: string[] = [];
	const [a, b, c, d] = ['a', 'b', 'c', 'd'].map((name) => way(name, begun));
	const result = firstGood(clock, [a, b, c, d], 2, never);
	assert.deepEqual(begun, ['a', 'b']);
	a.end.reject(new Error('no'));
	await until('the next begins', () => begun.length === 3);
	assert.equal(b.aborted.signal?.aborted, false);
	c.end.resolve('c');
	assert.equal(await result, 'c');
	assert.equal(b.aborted.signal?.aborted, true, 'given up');
	assert.deepEqual(begun, ['a', 'b', 'c'], 'nobody else is troubled');
	assert.equal(clock.timers, 0);
});

test('firstGood rejects when all attempts fail, when there are none, and on abort', async () => {
	const clock = new ManualClock();
	const fails = (code: string) => ({ go: () => Promise.reject(new Error(code)), patienceMs: 1 });
	await assert.rejects(firstGood(clock, [fails('one'), fails('two')], 1, never), /two/);
	await assert.rejects(firstGood(clock, [], 2, never), { code: 'winning-nobody' });
	const stop = new AbortController();
	const waiting = firstGood(clock, [way('silent', [])], 1, stop.signal);
	stop.abort(new Error('enough'));
	await assert.rejects(waiting, /enough/);
});

test('the shared signal is aborted after all attempts fail', async () => {
	const only = way('only', []);
	const result = firstGood(new ManualClock(), [only], 1, never);
	only.end.reject(new Error('no'));
	await assert.rejects(result, /no/);
	assert.equal(only.aborted.signal?.aborted, true);
});

test('a slow attempt starts one more and can still win', async () => {
	const clock = new ManualClock();
	const begun: string[] = [];
	const [a, b, c, d, e] = ['a', 'b', 'c', 'd', 'e'].map((name) => way(name, begun));
	const result = firstGood(clock, [a, { ...b, patienceMs: 9_000 }, c, d, e], 2, never);
	clock.advance(1_999);
	assert.deepEqual(begun, ['a', 'b']);
	clock.advance(1);
	assert.deepEqual(begun, ['a', 'b', 'c']);
	a.end.reject(new Error('it made room already'));
	await setImmediate();
	assert.deepEqual(begun, ['a', 'b', 'c']);
	clock.advance(2_000);
	assert.deepEqual(begun, ['a', 'b', 'c', 'd']);
	b.end.resolve('b');
	assert.equal(await result, 'b');
	clock.advance(10_000);
	assert.deepEqual(begun, ['a', 'b', 'c', 'd']);
	assert.equal(clock.timers, 0);
});

test('no attempt starts after a success or an abort', async () => {
	const clock = new ManualClock();
	const begun: string[] = [];
	const [a, b, c] = ['a', 'b', 'c'].map((name) => way(name, begun));
	const result = firstGood(clock, [a, b, c], 2, never);
	a.end.resolve('a');
	b.end.reject(new Error('given up'));
	assert.equal(await result, 'a');
	await setImmediate();
	assert.deepEqual(begun.splice(0), ['a', 'b']);
	const stop = new AbortController();
	const [d, e] = ['d', 'e'].map((name) => way(name, begun));
	const left = firstGood(clock, [d, e], 1, stop.signal);
	stop.abort(new Error('enough'));
	d.end.reject(stop.signal.reason);
	await assert.rejects(left, /enough/);
	await setImmediate();
	assert.deepEqual(begun, ['d']);
});

test('the rate limit is per key and recovers after an epoch', () => {
	const clock = new ManualClock();
	const budget = new EpochBudget(clock, 2, () => 30_000);
	assert.deepEqual([budget.take('a'), budget.take('a'), budget.take('a'), budget.take('b')], [true, true, false, true]);
	clock.advance(29_999);
	assert.equal(budget.take('a'), false);
	clock.advance(1);
	assert.deepEqual([budget.take('a'), budget.take('a'), budget.take('a')], [true, true, false]);
});

test('pausable slots pause until the proof is done or the limit expires', () => {
	const clock = new ManualClock();
	const told: string[] = [];
	const slot = {
		name: 'a',
		pause: () => {
			told.push('stopped');
			return () => void told.push('goes on');
		},
	};
	const others = [{ name: 'b' }, { name: 'c', pause: () => undefined }];
	const pause = new WindowPause(clock, [slot, ...others], (slots) => told.push(`told of ${[...slots].join()}`));
	const end = pause.begin();
	clock.advance(3_000);
	const pausedMs = (): readonly number[] => ['a', 'b', 'c'].map((name) => pause.pausedMs(name));
	assert.deepEqual(pausedMs(), [3_000, 0, 0], 'the pause that lasts counts');
	end();
	end();
	assert.deepEqual(told.splice(0), ['stopped', 'told of a', 'told of a', 'goes on', 'told of a']);
	assert.deepEqual(pausedMs(), [3_000, 0, 0]);
	clock.advance(3_000);
	pause.begin();
	clock.advance(WINNING_PAUSE_MS);
	assert.deepEqual(
		told.filter((word) => word !== 'told of a'),
		['stopped', 'goes on'],
		'whatever becomes of the proof',
	);
	assert.equal(clock.timers, 0);
});

test('WindowPoSt gets half of the time under constant WinningPoSt load', () => {
	const clock = new ManualClock();
	const pause = new WindowPause(clock, [{ name: 'a', pause: () => () => undefined }], () => undefined);
	for (let i = 0; i < 1_000; i++) {
		const end = pause.begin();
		clock.advance(700);
		end();
	}
	const pausedMs = pause.pausedMs('a');
	assert.ok(pausedMs <= 700_000 / 2 + 700, `${pausedMs}`);
	assert.ok(pausedMs >= 700_000 / 3);
});

test('a pause extends the phase timeout', () => {
	const clock = new ManualClock();
	let pausedMs = 0;
	let hung = 0;
	const known = () => ({ prove: { p50Ms: 1, p95Ms: 60_000, p99Ms: 60_000, proofs: 1 } });
	const watch = new PhaseWatch(clock, { known, attempts: 0, pausedMs: () => pausedMs, hung: () => hung++ });
	watch.onPhase({ phase: 'prove', state: 'start' });
	pausedMs = 20_000;
	clock.advance(120_000);
	assert.equal(hung, 0);
	clock.advance(19_999);
	assert.equal(hung, 0);
	clock.advance(1);
	assert.equal(hung, 1);
});

test('the rate limit admits a block every second unless epochs are known to be longer', () => {
	const unknown = createEpochClock(null, 30_000);
	const measured = { ...unknown, recentMs: 30_000, usualMs: 30_000 };
	const admitted = [unknown, measured, createEpochClock(30_000, 30_000)].map((epochs) => {
		const clock = new ManualClock();
		const budget = new EpochBudget(clock, 4, () =>
			new CoreReader({ config: {}, clock: epochs }).shortEpochMs(WINNING_UNKNOWN_EPOCH_MS),
		);
		return Array.from({ length: 20 }).filter(() => {
			clock.advance(1_000);
			return budget.take('miner');
		}).length;
	});
	assert.deepEqual(admitted, [20, 4, 4]);
});

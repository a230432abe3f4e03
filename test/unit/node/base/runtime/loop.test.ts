import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Effect, Event, Step } from '../../../../../src/core/api.ts';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { epoch, monoMs } from '../../../../../src/domain/ids.ts';
import {
	LOOP_BATCH_EVENTS,
	LOOP_OUTSIDE_EVENTS,
	Loop,
	STORE_SLOW_MS,
} from '../../../../../src/node/base/runtime/loop.ts';
import type { Clock } from '../../../../../src/ports/clock.ts';
import { MemoryStore } from '../../../../support/fakes/memory-store.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';
import { hurried } from '../../../../support/system-clock.ts';
import { until } from '../../../../support/until.ts';

const nothing: Step = { persist: [], after: [] };
const decision = (reason: string): Effect => ({ type: 'decision', decision: { name: 'claim', reason } });
const head = (height: number): Event => ({ type: 'head', epoch: epoch(height) });

function setup(step: (event: Event) => Step, clock: Clock = hurried(5), safeMode = false) {
	const store = new MemoryStore();
	const metrics = memoryMetrics();
	const ran: string[] = [];
	/** Batches on disk when each effect ran. */
	const written: number[] = [];
	const crashes: unknown[] = [];
	const suspects: Event[] = [];
	const failures: unknown[] = [];
	const loop = new Loop(
		{ store, clock, log: memoryLog(), metrics },
		{
			step: (event) => step(event),
			run: (effect) => {
				ran.push(effect.type === 'decision' ? effect.decision.reason : effect.type);
				written.push(store.batches.length);
			},
			crashed: (_event, error, among) => {
				crashes.push(error);
				suspects.push(...among);
			},
			failed: (error) => failures.push(error),
			safeMode: () => safeMode,
			rest: () => undefined,
		},
	);
	return { store, metrics, ran, written, crashes, suspects, failures, loop };
}

function keeping(event: Event): Step {
	if (event.type !== 'head') return nothing;
	const key = `c/${event.epoch}`;
	return { persist: [{ type: 'put', key, value: Uint8Array.of(1) }], after: [decision(key)] };
}

test('effects run only after the writes of their step are stored', async () => {
	const { store, ran, written, loop } = setup(keeping);
	store.hold();
	loop.enqueue(head(1));
	assert.deepEqual(ran, []);
	store.release();
	await until('the effect ran', () => ran.length === 1);
	assert.deepEqual(written, [1]);
	assert.deepEqual(
		store.batches.flat().map(({ key }) => key),
		['c/1'],
	);
	await loop.stop();
});

test('a failed write is retried, and nothing is announced before it succeeds', async () => {
	const { store, ran, written, metrics, loop } = setup(keeping);
	store.failNext('store-full', 'store-io');
	loop.enqueue(head(1));
	loop.enqueue(head(2));
	await until('both effects ran', () => ran.length === 2);
	assert.deepEqual(ran, ['c/1', 'c/2']);
	assert.ok(written.every((batches) => batches > 0));
	assert.equal(metrics.total('poster_store_failed_total'), 2);
	assert.equal(loop.stalledMs(), 0);
	await loop.stop();
});

test('a hung store is reported as stalled, and only the newest chain state stays queued', async () => {
	let now = 0;
	const { store, ran, loop } = setup(keeping, { ...hurried(5), now: () => monoMs(now) });
	store.hold();
	loop.enqueue(head(1));
	await until('it writes', () => store.isWaitedFor);
	assert.equal(loop.stalledMs(), 0);
	now = STORE_SLOW_MS;
	assert.equal(loop.stalledMs(), STORE_SLOW_MS);
	for (let height = 2; height < 20; height++) loop.enqueue(head(height));
	store.release();
	await until('it goes on', () => ran.includes('c/19'));
	assert.deepEqual([ran, loop.stalledMs()], [['c/1', 'c/19'], 0]);
	await loop.stop();
});

test('the events of one batch share one synced write, in order', async () => {
	const { store, ran, loop } = setup(keeping);
	for (let height = 0; height < LOOP_BATCH_EVENTS + 1; height++) loop.enqueue(head(height));
	await until('all ran', () => ran.length === LOOP_BATCH_EVENTS + 1);
	assert.equal(store.batches.length, 2);
	assert.equal(store.batches[0]?.length, LOOP_BATCH_EVENTS);
	assert.deepEqual(
		ran,
		Array.from({ length: LOOP_BATCH_EVENTS + 1 }, (_, height) => `c/${height}`),
	);
	await loop.stop();
});

test('peer requests are dropped above the limit, and local events never are', async () => {
	const seen: string[] = [];
	const { store, metrics, loop } = setup((event) => {
		seen.push(event.type);
		return keeping(event);
	});
	store.hold();
	loop.enqueue(head(1));
	const asked: Event = { type: 'pull-asked', request: 1, peer: 'p' as never, pull: {} as never };
	for (let i = 0; i < LOOP_OUTSIDE_EVENTS + 10; i++) loop.enqueue(asked);
	loop.enqueue(head(2));
	store.release();
	await until('all were stepped', () => seen.filter((type) => type === 'head').length === 2);
	assert.equal(seen.filter((type) => type === 'pull-asked').length, LOOP_OUTSIDE_EVENTS);
	assert.equal(metrics.total('poster_loop_dropped_total'), 10);
	await loop.stop();
});

test('the core ticks from the start, and no later tick is queued while one waits', async () => {
	let due = 0;
	const clock = hurried(5);
	const counted: Clock = {
		...clock,
		after: (ms, run) =>
			clock.after(ms, () => {
				due++;
				run();
			}),
	};
	/** Ticks that had come due when each one was stepped. */
	const stepped: number[] = [];
	const { store, loop } = setup(() => {
		stepped.push(due);
		return stepped.length === 1
			? { persist: [{ type: 'put', key: 'i', value: Uint8Array.of(1) }], after: [] }
			: nothing;
	}, counted);
	store.hold();
	loop.start();
	await until('the first tick was stepped', () => stepped.length === 1);
	await until('more ticks came due', () => due >= 5);
	store.release();
	await until('it ticks on', () => stepped.length >= 3);
	await loop.stop();
	assert.ok((stepped[2] as number) > (stepped[1] as number), 'one tick stands for all that came due meanwhile');
});

test('a core crash is reported once with its event, and no effect of the batch runs', async () => {
	const { store, ran, crashes, loop } = setup((event) => {
		if (event.type === 'head' && event.epoch === 2) throw new Error('bug');
		return keeping(event);
	});
	for (const height of [1, 2, 3]) loop.enqueue(head(height));
	await until('the failure was reported', () => crashes.length > 0);
	loop.enqueue(head(4));
	await loop.stop();
	assert.equal(crashes.length, 1);
	assert.deepEqual(ran, []);
	assert.equal(store.batches.length, 0);
});

const question = (request: number): Event => ({ type: 'pull-asked', request, peer: 'p' as never, pull: {} as never });

test('all inputs since the last tick are suspects of a crash, but only one in safe mode', async () => {
	for (const safeMode of [false, true]) {
		let asked = 0;
		const { crashes, suspects, loop } = setup(
			(event) => {
				if (event.type === 'pull-asked') asked = event.request;
				if (event.type === 'tick' && asked >= 3) throw new Error('bug');
				return nothing;
			},
			hurried(5),
			safeMode,
		);
		loop.enqueue(question(1));
		loop.enqueue({ type: 'tick' });
		for (const request of [2, 3, 4, 5]) loop.enqueue(question(request));
		loop.enqueue({ type: 'tick' });
		await until('the failure was reported', () => crashes.length > 0);
		await loop.stop();
		assert.deepEqual(suspects, safeMode ? [question(3)] : [question(2), question(3)]);
	}
});

test('an input that crashes the core directly is the only suspect, and a local event is never one', async () => {
	for (const poison of [question(7), head(7)]) {
		const { crashes, suspects, loop } = setup((event) => {
			if (event === poison) throw new Error('bug');
			return nothing;
		});
		loop.enqueue(question(1));
		loop.enqueue({ type: 'tick' });
		loop.enqueue(poison);
		await until('the failure was reported', () => crashes.length > 0);
		await loop.stop();
		assert.deepEqual(suspects, poison.type === 'head' ? [] : [poison]);
	}
});

test('the last input is not the only suspect when its step also runs the rules', async () => {
	for (const safeMode of [false, true]) {
		let dirty = false;
		const { crashes, suspects, loop } = setup(
			(event) => {
				if (dirty) throw new Error('a bug in a rule');
				dirty = event.type === 'head' && event.epoch === 8;
				return nothing;
			},
			hurried(5),
			safeMode,
		);
		loop.enqueue({ type: 'tick' });
		loop.enqueue(question(1));
		loop.enqueue(head(8));
		loop.enqueue(question(2));
		await until('the failure was reported', () => crashes.length > 0);
		await loop.stop();
		assert.deepEqual(suspects, safeMode ? [] : [question(1), question(2)]);
	}
});

test('while nothing can be written only the newest state of the chain is kept', async () => {
	const heads: number[] = [];
	const views: number[] = [];
	const { store, metrics, ran, loop } = setup((event) => {
		if (event.type === 'head') heads.push(event.epoch);
		if (event.type === 'chain-view') views.push(event.view.epoch);
		return keeping(event);
	});
	const view = (miner: number, height: number): Event =>
		({ type: 'chain-view', view: { miner, epoch: height } }) as unknown as Event;
	store.failNext('store-io', 'store-io');
	loop.enqueue(head(0));
	await until('the store has refused', () => metrics.total('poster_store_failed_total') > 0);
	for (let height = 1; height < 20; height++) {
		loop.enqueue(head(height));
		loop.enqueue(view(1000, height));
		loop.enqueue(view(1001, height));
	}
	await until('it goes on', () => ran.includes('c/19'));
	assert.deepEqual(heads, [0, 19]);
	assert.deepEqual(views, [19, 19]);
	await loop.stop();
});

test('a permanent write error stops the loop and is reported once', async () => {
	for (const reason of [new TypeError('a bug'), new PosterError('store-corrupt', 'a table is damaged')]) {
		const { store, ran, failures, loop } = setup(keeping);
		store.write = () => Promise.reject(reason);
		loop.enqueue(head(1));
		await until('the failure was told', () => failures.length > 0);
		loop.enqueue(head(2));
		await loop.stop();
		assert.deepEqual([failures, ran], [[reason], []]);
	}
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../../../../src/domain/limits.ts';
import { PhaseWatch } from '../../../../../src/node/proving/prover/phase-watch.ts';
import { trackProgress } from '../../../../../src/node/proving/prover/proof-progress.ts';
import { ProofTimes } from '../../../../../src/node/proving/prover/proof-times.ts';
import { TIMEOUTS } from '../../../../../src/node/proving/prover/timeouts.ts';
import type { Clock } from '../../../../../src/ports/clock.ts';
import type { ProofEngine } from '../../../../../src/ports/prover.ts';
import { MemoryStore } from '../../../../support/fakes/memory-store.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { systemClock } from '../../../../support/system-clock.ts';

const done = (ms: number) => ({ ms, phaseMs: { read: 1, prove: ms - 1 }, device: 'cpu' });

test('recent timings are stored per slot and type and survive a restart', async () => {
	const store = new MemoryStore();
	const times = await ProofTimes.load(store, memoryLog());
	for (let n = 1; n <= limits.durations + 36; n++) await times.learn('cpu-0', 10, done(n * 100));
	await times.learn('my prover/1', 13, done(500));
	for (const known of [times, await ProofTimes.load(store, memoryLog())]) {
		assert.deepEqual(known.whole('cpu-0', 10), { p50Ms: 6800, p95Ms: 9700, p99Ms: 10_000, proofs: limits.durations });
		assert.deepEqual(Object.keys(known.phases('cpu-0', 10)), ['read', 'prove']);
		assert.deepEqual(known.phases('cpu-0', 13), {});
		assert.equal(known.whole('cpu-1', 10), undefined);
		assert.deepEqual(
			known.all().map(({ slot, proof }) => [slot, proof]),
			[
				['cpu-0', 'window 2KiB'],
				['my prover/1', 'window 32GiB'],
			],
		);
	}
});

test('slow proofs set the planning time until several deadlines have passed without one', async () => {
	/** The planning time after a restart. Times are in minutes. A proof of 1 minute has a small partition in a later deadline. */
	const plannedAfter = async (...proofs: number[]): Promise<number> => {
		const store = new MemoryStore();
		const times = await ProofTimes.load(store, memoryLog());
		let endMs = 0;
		for (const ms of proofs.map((minutes) => minutes * 60_000)) {
			const fill = ms === 60_000 ? 0.05 : 1;
			endMs += fill === 1 ? ms : 30 * 60_000;
			if (fill === 1) await times.learn('a', 13, done(ms));
			await times.noteSpeed('a', 13, { ms, fill, endMs });
		}
		return (await ProofTimes.load(store, memoryLog())).planningMs('a', 13) / 60_000;
	};
	assert.equal(await plannedAfter(20, 20, 9, 10, 9, 9, 9), 10);
	assert.equal(await plannedAfter(20, 20, 9, 9, 9, 20, 9, 9, 9), 20, 'the slow proofs recur');
	assert.equal(await plannedAfter(20, 20, 2, 2, 2, 2, 2, 2), 20, 'one deadline of fast proofs');
	assert.equal(await plannedAfter(12, 12, 9, 9, 9, 9, 9, 9), 12, 'ordinary variation');
	assert.equal(await plannedAfter(7, 20, 20, 1, 1, 1, 1, 1), 20, 'small partitions in a slot that is still slow');
});

test('unreadable timings are discarded', async () => {
	const store = new MemoryStore();
	for (const [key, text] of [
		['t/a/10', 'rubbish'],
		['t/b/10', '{"slot":"b"}'],
	] as const) {
		await store.write([{ type: 'put', key, value: Buffer.from(text) }]);
	}
	const times = await ProofTimes.load(store, memoryLog());
	assert.deepEqual(times.all(), []);
});

test('finished phases count by their usual duration, or not at all without timings', async () => {
	const times = await ProofTimes.load(new MemoryStore(), memoryLog());
	assert.equal(trackProgress(times.phases('a', 10))({ phase: 'prove', state: 'end', ms: 1 }), 0);
	await times.learn('a', 10, { ms: 1000, phaseMs: { synthesis: 250, prove: 750 }, device: 'cpu' });
	const permille = trackProgress(times.phases('a', 10));
	assert.deepEqual(
		[
			permille({ phase: 'synthesis', state: 'start' }),
			permille({ phase: 'synthesis', state: 'end', ms: 1 }),
			permille({ phase: 'prove', state: 'start' }),
			permille({ phase: 'prove', state: 'end', ms: 1 }),
		],
		[0, 250, 250, 999],
	);
});

/** A clock that records its timers. */
function watchedClock() {
	const timers: { readonly ms: number; cancelled: boolean; readonly run: () => void }[] = [];
	const clock: Clock = {
		...systemClock,
		after: (ms, run) => {
			const timer = { ms, cancelled: false, run };
			timers.push(timer);
			return () => {
				timer.cancelled = true;
			};
		},
	};
	return { clock, timers };
}

test('a short phase times out after twice its p95 only if the worker was idle', () => {
	const hungAfter = (activity: () => string | undefined, p95Ms = 2_000, phase = 'prove'): number => {
		const clock = new ManualClock();
		let hungMs = 0;
		const known = () => ({ [phase]: { p50Ms: 1, p95Ms, p99Ms: p95Ms, proofs: 1 } });
		const watch = new PhaseWatch(clock, { known, attempts: 0, activity, hung: () => (hungMs = clock.now() - startMs) });
		const startMs = clock.now();
		watch.onPhase({ phase, state: 'start' });
		for (let i = 0; i < 100; i++) clock.advance(500);
		return hungMs;
	};
	let ticks = 0;
	const asleep = () => 'asleep';
	const busy = () => `${ticks++}`;
	const unknown = () => undefined;
	assert.equal(hungAfter(asleep), 4_000);
	assert.equal(hungAfter(asleep, 1), TIMEOUTS.hungAsleepMs);
	assert.equal(hungAfter(busy), limits.hedgeLeastMs);
	assert.equal(hungAfter(unknown), limits.hedgeLeastMs);
	assert.equal(hungAfter(asleep, 6_000), 12_000);
	for (const phase of ['read', 'params']) {
		const hungMs = hungAfter(asleep, 1, phase);
		assert.equal(hungMs, limits.hedgeLeastMs, 'it may wait for a disk');
	}
});

test('a phase may take twice its p95, at least some seconds; each attempt twice as long as the one before', () => {
	const spread = (p95Ms: number) => ({ p50Ms: 1, p95Ms, p99Ms: p95Ms, proofs: 1 });
	const { clock, timers } = watchedClock();
	const hung: string[] = [];
	const watchOf = (attempts: number) =>
		new PhaseWatch(clock, {
			known: () => ({ synthesis: spread(1), prove: spread(60_000) }),
			attempts,
			hung: (phase) => hung.push(phase),
		});
	const first = watchOf(0);
	first.onPhase({ phase: 'synthesis', state: 'start' });
	first.onPhase({ phase: 'synthesis', state: 'end', ms: 1 });
	first.onPhase({ phase: 'unknown', state: 'start' });
	first.onPhase({ phase: 'prove', state: 'start' });
	watchOf(2).onPhase({ phase: 'prove', state: 'start' });
	assert.deepEqual(
		timers.map(({ ms }) => ms),
		[TIMEOUTS.hungAsleepMs / 2, 120_000, 480_000],
	);
	assert.deepEqual(
		timers.map(({ cancelled }) => cancelled),
		[true, false, false],
		'a phase that ended is not watched',
	);
	timers[1]?.run();
	assert.deepEqual(hung, ['prove']);
	first.end();
	assert.equal(timers[1]?.cancelled, true);
});

test('there is no timeout after a fallback to the stock engine', () => {
	const known = () => ({ prove: { p50Ms: 1, p95Ms: 60_000, p99Ms: 60_000, proofs: 1 } });
	for (const engine of ['own', undefined] as const) {
		const { clock, timers } = watchedClock();
		const watch = new PhaseWatch(clock, { known, attempts: 0, hung: () => assert.fail('it was given up') });
		const begin = (): void => watch.onPhase({ phase: 'prove', state: 'start', ...(engine && { engine }) });
		begin();
		assert.equal(watch.hasFallenBack, false);
		begin();
		assert.equal(watch.hasFallenBack, engine === 'own');
		assert.deepEqual(
			timers.map(({ cancelled }) => cancelled),
			engine === 'own' ? [true] : [true, false],
			'others may begin a phase for each partition',
		);
	}
});

test('timings reset when the engine changes', async () => {
	const times = await ProofTimes.load(new MemoryStore(), memoryLog());
	const done = { ms: 1_000, phaseMs: { prove: 1_000 }, device: 'cpu' };
	await times.learn('a', 10, { ...done, engine: 'own' });
	await times.learn('a', 10, { ...done, engine: 'own' });
	await times.learn('a', 10, { ...done, ms: 3_000, engine: 'stock' });
	assert.deepEqual(
		times.all().map(({ engine, whole }) => [engine, whole.p50Ms, whole.proofs]),
		[['stock', 3_000, 1]],
	);
});

test('an engine’s phase timings bound only that engine', async () => {
	const times = await ProofTimes.load(new MemoryStore(), memoryLog());
	const done = { ms: 10_000, phaseMs: { read: 5, params: 1, synthesis: 94, prove: 9_900 }, device: 'cpu' };
	const bounds = (engine?: ProofEngine): object =>
		Object.fromEntries(Object.entries(times.bounds('a', 10, engine)).map(([name, { p95Ms }]) => [name, p95Ms]));
	assert.deepEqual(bounds('own'), {});
	await times.learn('a', 10, { ...done, engine: 'own' });
	// Its parameters may have to be read into memory.
	assert.deepEqual(bounds('own'), { ...done.phaseMs, params: 40_000 });
	const loose = { read: 5, params: 40_000, synthesis: 40_000, prove: 40_000 };
	assert.deepEqual([bounds(), bounds('stock')], [loose, loose]);
	await times.learn('a', 10, { ...done, engine: 'stock' });
	// A new stock worker indexes all its parameters.
	const loading = { ...done.phaseMs, params: 10_000 };
	assert.deepEqual([bounds(), bounds('stock')], [loading, loading]);
	assert.deepEqual(bounds('own'), {}, 'nothing is known of ours any more');
	assert.deepEqual(times.bounds('b', 10), {});
});

test('the own engine’s timings apply when the worker reports that engine', async () => {
	const times = await ProofTimes.load(new MemoryStore(), memoryLog());
	await times.learn('a', 10, {
		ms: 60_000,
		phaseMs: { synthesis: 1_000, prove: 59_000 },
		device: 'cpu',
		engine: 'own',
	});
	const hungAfter = (engine?: ProofEngine): number => {
		const clock = new ManualClock();
		let hung = false;
		const known = (told: ProofEngine | undefined) => times.bounds('a', 10, told);
		const watch = new PhaseWatch(clock, { known, attempts: 0, hung: () => (hung = true) });
		watch.onPhase({ phase: 'prove', state: 'start', ...(engine !== undefined && { engine }) });
		while (!hung) clock.advance(1_000);
		return clock.now();
	};
	assert.equal(hungAfter('own'), 118_000);
	assert.equal(hungAfter('stock'), 480_000);
	assert.equal(hungAfter(), 480_000);
});

test('a fast card may load its kernels for five minutes, whichever engine has timed it', async () => {
	for (const [timedBy, device, runs, expectedMs] of [
		['own', 'a card (sppark)', 'own', 300_000],
		['own', 'a card', 'own', 300_000],
		['own', 'a card', 'stock', 300_000],
		['stock', 'a card', 'stock', 300_000],
		['stock', 'a card', 'own', 300_000],
		['own', 'cpu', 'own', 32_000],
	] as const) {
		const times = await ProofTimes.load(new MemoryStore(), memoryLog());
		await times.learn('a', 10, { ms: 4_000, phaseMs: { params: 1, prove: 3_999 }, device, engine: timedBy });
		const clock = new ManualClock();
		let hung = false;
		const known = (engine: ProofEngine | undefined) => times.bounds('a', 10, engine);
		const watch = new PhaseWatch(clock, { known, attempts: 0, otherPhaseMs: 4_000, hung: () => (hung = true) });
		watch.onPhase({ phase: 'params', state: 'start', engine: runs });
		while (!hung) clock.advance(1_000);
		assert.equal(clock.now(), expectedMs, `${timedBy} on ${device}, then ${runs}`);
	}
});

test('timings reset when the device changes, and the watcher gets every estimate', async () => {
	const times = await ProofTimes.load(new MemoryStore(), memoryLog());
	const learn = (ms: number, device: string) => times.learn('a', 10, { ms, phaseMs: {}, device });
	await learn(1_000, 'fast');
	const heard: number[] = [];
	times.watch((slot, { proofType, p95Ms }) => {
		assert.deepEqual([slot, proofType], ['a', 10]);
		heard.push(p95Ms);
	});
	await learn(3_000, 'slow');
	await learn(2_000, 'slow');
	assert.deepEqual(heard, [1_000, 3_000, 3_000]);
	assert.equal(times.whole('a', 10)?.proofs, 2);
});

test('a phase that reports progress is not hung however long it takes, but hangs once the reports stop', () => {
	const clock = new ManualClock();
	let hung = 0;
	const known = () => ({ prove: { p50Ms: 60_000, p95Ms: 60_000, p99Ms: 60_000, proofs: 1 } });
	const watch = new PhaseWatch(clock, { known, attempts: 0, hung: () => hung++ });
	watch.onPhase({ phase: 'prove', state: 'start', engine: 'own' });
	for (let i = 0; i < 100; i++) {
		clock.advance(119_000);
		watch.onPhase({ phase: 'prove', state: 'progress', permille: 0 });
	}
	assert.equal(hung, 0);
	clock.advance(120_000);
	assert.equal(hung, 1);
});

test('progress inside a phase counts with and without timings, and never goes back', () => {
	const reports = [
		{ phase: 'read', state: 'end' },
		{ phase: 'prove', state: 'progress', permille: 500 },
		{ phase: 'prove', state: 'progress', permille: 0 },
		{ phase: 'prove', state: 'progress', permille: 1000 },
	];
	assert.deepEqual(reports.map(trackProgress({})), [0, 500, 500, 999]);
	assert.deepEqual(reports.map(trackProgress({ read: { p50Ms: 2 }, prove: { p50Ms: 8 } })), [200, 600, 600, 999]);
});

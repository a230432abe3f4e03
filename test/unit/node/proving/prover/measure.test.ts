import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, type TestContext, test } from 'node:test';
import type { Event } from '../../../../../src/core/api.ts';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { hex32, sectorNumber } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { proofShape } from '../../../../../src/domain/proof.ts';
import { SlotBenchmark, type SlotBenchmarkOptions } from '../../../../../src/node/proving/prover/measure.ts';
import type { Clock } from '../../../../../src/ports/clock.ts';
import type { ProofJob } from '../../../../../src/ports/prover.ts';
import { proverCompliance } from '../../../../compliance/prover.ts';
import { MINER } from '../../../../support/core.ts';
import { fakeCommR, fakeVanilla } from '../../../../support/fakes/fake-proofs.ts';
import { FakeProverSlot, FakeVerifier } from '../../../../support/fakes/fake-prover.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';
import { systemClock } from '../../../../support/system-clock.ts';
import { until } from '../../../../support/until.ts';

const root = await mkdtemp(join(tmpdir(), 'poster-measure-'));
after(() => rm(root, { recursive: true, force: true }));
const never = new AbortController().signal;
const ignore = (): void => undefined;

let spools = 0;
async function sample(proofType: number): Promise<ProofJob> {
	const sectors = [{ number: sectorNumber(1), commR: fakeCommR(MINER, 1), updated: false }];
	const statement = { proofType, miner: MINER, randomness: hex32('33'.repeat(32)), sectors };
	const path = join(root, String(spools++));
	await writeFile(path, Buffer.concat(sectors.map((sector) => fakeVanilla(statement, sector))));
	return { statement, spool: { path, slotOf: () => 0 } };
}

interface Options extends Pick<SlotBenchmarkOptions, 'pausedMs' | 'learn'> {
	readonly clock?: Clock;
	readonly slots?: number;
	/** The last ones. @default 0 */
	readonly spare?: number;
	/** That all slots share. @default each has its own */
	readonly program?: object;
	readonly proofTypes?: readonly number[];
	readonly known?: readonly number[];
}

function setUp(t: TestContext, options: Options = {}) {
	const { slots: count = 1, spare = 0, proofTypes = [10], known = [], clock = systemClock, program, ...rest } = options;
	const fakes = Array.from(
		{ length: count },
		(_, i) => new FakeProverSlot(`slot-${i}`, i < count - spare ? undefined : 'slot-0'),
	);
	for (const fake of fakes) Object.assign(fake, program && { program });
	const verifier = new FakeVerifier();
	const log = memoryLog();
	const metrics = memoryMetrics();
	const events: Event[] = [];
	const samples: ProofJob[] = [];
	const measuring = new SlotBenchmark(
		{
			slots: fakes,
			verifier,
			clock,
			log,
			metrics,
			sample: async (proofType) => {
				const job = await sample(proofType);
				samples.push(job);
				return job;
			},
		},
		{ proofTypes, known, enqueue: (event) => events.push(event), ...rest },
	);
	t.after(() => measuring.stop());
	const failed = (): number => metrics.total('poster_measurements_failed_total');
	const measured = () => events.flatMap((event) => (event.type === 'measured' ? [event.proofType] : []));
	const start = (): void => measuring.start((error) => assert.fail(String(error)));
	const slot = (i = 0) => {
		const [fake, shared] = [fakes[i], measuring.slots[i]];
		assert.ok(fake !== undefined && shared !== undefined);
		return { fake, shared };
	};
	return { measuring, verifier, log, events, samples, failed, measured, start, slot };
}

test('every type without a known duration is measured once, as a full partition, and its spool removed', async (t) => {
	const { events, samples, measured, start } = setUp(t, { proofTypes: [10, 11, 13], known: [11] });
	start();
	await until('both are measured', () => measured().length === 2);
	assert.deepEqual(measured(), [10, 13]);
	for (const event of events) {
		assert.ok(event.type === 'measured');
		assert.equal(event.sectors, proofShape(event.proofType).partitionSectors);
		assert.ok(event.ms >= 0);
	}
	await until('the spools are gone', () => samples.every(({ spool }) => !existsSync(spool.path)));
	assert.equal(samples.length, 2);
});

test('a node without slots measures nothing', async (t) => {
	const { measuring, samples, start } = setUp(t, { slots: 0 });
	start();
	await measuring.stop();
	assert.equal(samples.length, 0);
});

/** Resolves when the next job is in the slot. */
function begun(fake: FakeProverSlot): Promise<void> {
	const { promise, resolve } = Promise.withResolvers<void>();
	const prove = fake.prove.bind(fake);
	fake.prove = (...args) => {
		resolve();
		return prove(...args);
	};
	return promise;
}

test('a real job preempts the benchmark and supplies the timing', async (t) => {
	const { measuring, samples, measured, failed, start, slot } = setUp(t);
	const { fake, shared } = slot();
	const measurement = begun(fake);
	fake.hold();
	start();
	await measurement;
	// The gate stays closed, so the real job starts only if the benchmark is preempted.
	const phases: string[] = [];
	const real = shared.prove(await sample(10), ({ phase }) => phases.push(phase), never);
	await until('the real job is in its last phase', () => phases.at(-1) === 'prove');
	fake.release();
	await real;
	await until('the spool is gone', () => samples.every(({ spool }) => !existsSync(spool.path)));
	assert.deepEqual([measured(), failed()], [[], 0]);
	await measuring.stop();
});

test('a wrapped slot exposes its worker’s activity', (t) => {
	const { fake, shared } = setUp(t).slot();
	assert.equal(shared.activity, undefined);
	Object.assign(fake, { activity: 'asleep' });
	assert.equal(shared.activity, 'asleep');
});

test('a preempted benchmark restarts in another slot', async (t) => {
	const { measured, start, slot } = setUp(t, { slots: 2 });
	const { fake, shared } = slot();
	const measurement = begun(fake);
	fake.hold();
	start();
	await measurement;
	const real = shared.prove(await sample(11), ignore, never);
	await until('it is measured', () => measured().length === 1);
	fake.release();
	await real;
});

test('a benchmark never shares a process with a real proof', async (t) => {
	const { measured, samples, start, slot } = setUp(t, { slots: 2, proofTypes: [11], program: {} });
	const { fake, shared } = slot(1);
	fake.hold();
	const real = shared.prove(await sample(10), ignore, never);
	start();
	await until('there is a sample', () => samples.length === 1);
	await new Promise((resolve) => setImmediate(resolve));
	assert.deepEqual(measured(), []);
	fake.release();
	await real;
	await until('it is measured', () => measured().length === 1);
});

test('a benchmark times out after a full challenge window and raises an alarm', async (t) => {
	const clock = new ManualClock();
	const { events, start, slot } = setUp(t, { clock });
	const { fake } = slot();
	const measurement = begun(fake);
	fake.hold();
	start();
	await measurement;
	clock.advance(limits.measureMs);
	const told = (): string[] => events.flatMap((event) => (event.type === 'measure-failed' ? [event.slot] : []));
	await until('it is told', () => told().length > 0);
	assert.deepEqual(told(), ['slot-0']);
});

test('while every slot has real work a measurement waits', async (t) => {
	const { samples, measured, failed, start, slot } = setUp(t, { proofTypes: [11] });
	const { fake, shared } = slot();
	fake.hold();
	const real = shared.prove(await sample(10), ignore, never);
	start();
	await until('there is a sample', () => samples.length === 1);
	fake.release();
	await real;
	await until('it is measured', () => measured().length === 1);
	assert.equal(failed(), 0);
});

test('a spare slot is not benchmarked', async (t) => {
	const { start, slot, measured, events } = setUp(t, { slots: 2, spare: 1, proofTypes: [10, 11] });
	const { fake, shared } = slot(0);
	fake.hold();
	const real = shared.prove(await sample(10), ignore, never);
	start();
	await new Promise((resolve) => setImmediate(resolve));
	assert.deepEqual(events, []);
	fake.release();
	await real;
	await until('the other type is measured', () => measured().length === 1);
	assert.deepEqual(measured(), [11]);
});

test('a real job in a spare slot blocks or preempts the benchmark of its GPU', async (t) => {
	const { measuring, samples, start, slot, measured } = setUp(t, { slots: 2, spare: 1, proofTypes: [11] });
	const [{ fake: first }, { fake: spare, shared }] = [slot(0), slot(1)];
	spare.hold();
	let real = shared.prove(await sample(10), ignore, never);
	let measurement = begun(first);
	let isMeasured = false;
	measurement.then(() => (isMeasured = true), assert.fail);
	start();
	await until('there is a sample', () => samples.length === 1);
	await new Promise((resolve) => setImmediate(resolve));
	assert.equal(isMeasured, false);
	first.hold();
	spare.release();
	await real;
	await measurement;
	measurement = begun(first);
	real = shared.prove(await sample(10), ignore, never);
	await until('it is displaced', () => first.deaths === 1);
	await real;
	await measurement;
	first.release();
	await until('it is measured', () => measured().length === 1);
	assert.equal(first.deaths, 1);
	await measuring.stop();
});

test('the first estimate for a GPU allows for two jobs in flight', async (t) => {
	const learned: number[] = [];
	const learn = async (...[, , { ms }]: Parameters<NonNullable<SlotBenchmarkOptions['learn']>>): Promise<void> => {
		learned.push(ms);
	};
	const clock = new ManualClock();
	for (const [engine, times] of [
		['own', 2],
		['stock', 1],
	] as const) {
		const { start, slot, events } = setUp(t, { slots: 2, spare: 1, clock, learn });
		const { fake } = slot(0);
		fake.engine = engine;
		const begins = begun(fake);
		fake.hold();
		start();
		await begins;
		clock.advance(700);
		fake.release();
		await until('it is measured', () => events.some(({ type }) => type === 'measured'));
		const told = events.flatMap((event) => (event.type === 'measured' ? [event.ms] : []));
		assert.deepEqual(told, [700 * times], engine);
	}
	assert.deepEqual(learned, [700, 700]);
});

test('a benchmark excludes paused time and then saves no phase timings', async (t) => {
	for (const [name, ms, learns] of [
		['slot-0', 2_000, []],
		['another', 5_000, [5_000]],
	] as const) {
		const clock = new ManualClock();
		let pausedMs = 1_000;
		const learned: number[] = [];
		const { events, measuring, start, slot } = setUp(t, {
			clock,
			pausedMs: (slot) => (slot === name ? pausedMs : 0),
			learn: async (_, __, done) => void learned.push(done.ms),
		});
		const { fake } = slot();
		const measurement = begun(fake);
		fake.hold();
		start();
		await measurement;
		clock.advance(5_000);
		pausedMs += 3_000;
		fake.release();
		await until('it is measured', () => events.length > 0);
		await measuring.stop();
		assert.deepEqual([events.map((event) => event.type === 'measured' && event.ms), learned], [[ms], learns]);
	}
});

for (const [what, breakIt, code, isTheSlots] of [
	['fails', ({ slot }) => slot().fake.failNext.push(new PosterError('prover-crashed', 'gone')), 'prover-crashed', true],
	[
		'cannot be verified',
		({ verifier }) => verifier.failNext.push(new PosterError('verifier-no-key', 'none')),
		'verifier-no-key',
		false,
	],
	[
		'does not verify',
		({ verifier }) => {
			verifier.verifyPost = async () => ({ ok: false, detail: 'wrong' });
		},
		'measure-refused',
		true,
	],
] as const satisfies readonly (readonly [string, (setup: ReturnType<typeof setUp>) => void, string, boolean])[]) {
	test(`a benchmark that ${what} is counted and reported, and the next type still runs`, async (t) => {
		const setup = setUp(t, { proofTypes: [10, 13] });
		breakIt(setup);
		setup.start();
		await until('both are over', () => setup.measured().length + setup.failed() === 2);
		const told = setup.events.filter((event) => event.type === 'measure-failed');
		assert.deepEqual(new Set(told.map(({ slot }) => slot)), new Set(isTheSlots ? ['slot-0'] : []));
		const entry = setup.log.entries.find(({ level }) => level === 'warn');
		assert.deepEqual(entry?.facts && 'code' in entry.facts && entry.facts.code, code);
		await until('the spools are gone', () => setup.samples.every(({ spool }) => !existsSync(spool.path)));
	});
}

test('stop ends a measurement that runs, and one that waits for a slot', async (t) => {
	for (const busy of [false, true]) {
		const { measuring, samples, failed, measured, start, slot } = setUp(t);
		const { fake, shared } = slot();
		fake.hold();
		const real = busy ? shared.prove(await sample(11), ignore, never) : undefined;
		start();
		await until('there is a sample', () => samples.length === 1);
		await measuring.stop();
		assert.deepEqual([measured(), failed()], [[], 0]);
		assert.equal(existsSync(samples[0]?.spool.path ?? ''), false);
		fake.release();
		await real;
	}
});

proverCompliance('a slot that is measured too', async () => {
	const fake = new FakeProverSlot('fake');
	const verifier = new FakeVerifier();
	const ports = { slots: [fake], verifier, sample, clock: systemClock, log: memoryLog(), metrics: memoryMetrics() };
	const { slots } = new SlotBenchmark(ports, { proofTypes: [], known: [], enqueue: ignore });
	const slot = slots[0];
	assert.ok(slot !== undefined);
	return { slot, verifier, job: await sample(10) };
});

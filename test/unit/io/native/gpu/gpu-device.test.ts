/** Which failures count against a GPU, and which against a job. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { actorId, hex32 } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { GpuDevice } from '../../../../../src/io/native/gpu/gpu-device.ts';
import { GpuWatch, NO_PROBES } from '../../../../../src/io/native/gpu/gpu-watch.ts';
import type { ProofEngine, ProofJob, ProofOutput, ProverSlot } from '../../../../../src/ports/prover.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { until } from '../../../../support/until.ts';

const EPOCH_MS = 30_000;
const never = new AbortController().signal;
const ignore = (): void => undefined;
const MADE: ProofOutput = { proof: new Uint8Array(192), phaseMs: {}, device: 'a GPU' };
const job: ProofJob = {
	statement: { proofType: 10, miner: actorId(1000), randomness: hex32(`${'5b'.repeat(31)}1b`), sectors: [] },
	spool: { path: '/nowhere', slotOf: () => 0 },
};
const fallback = new PosterError('prover-failed', 'left', { meta: { code: 'gpu-fallback' } });
const noGpu = new PosterError('prover-failed', 'no device', { meta: { code: 'no-gpu' } });
const badJob = new PosterError('prover-failed', 'no', { meta: { code: 'bad-vanilla' } });
const cancelled = new PosterError('prover-cancelled', 'not wanted');
const exited = (exitCode: number | null): PosterError =>
	new PosterError('prover-crashed', 'gone', {
		cause: new PosterError('native-exited', 'gone', { meta: { exitCode } }),
	});
const crash = exited(null);

/** Waits for pending callbacks. */
const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

class Slot implements ProverSlot {
	readonly name: string;
	/** The running jobs. */
	readonly jobs: PromiseWithResolvers<ProofOutput>[] = [];
	started = 0;
	changed: Parameters<ProverSlot['watch']>[0] = ignore;
	constructor(name: string) {
		this.name = name;
	}
	prove(): Promise<ProofOutput> {
		const end = Promise.withResolvers<ProofOutput>();
		this.started++;
		this.jobs.push(end);
		return end.promise;
	}
	/** Ends the job in it. */
	end(outcome: ProofOutput | PosterError): void {
		const end = this.jobs.shift();
		assert.ok(end !== undefined, `${this.name} has a job`);
		if (outcome instanceof PosterError) end.reject(outcome);
		else end.resolve(outcome);
	}
	watch(changed: Parameters<ProverSlot['watch']>[0]): void {
		this.changed = changed;
	}
	async close(): Promise<void> {}
}

/** One slot with scripted outcomes and recorded state changes. */
function alone() {
	const clock = new ManualClock();
	const inner = new Slot('gpu-0');
	const [slot] = new GpuDevice([inner], new GpuWatch('gpu-0', NO_PROBES, clock, EPOCH_MS)).slots;
	assert.ok(slot !== undefined);
	const told: boolean[] = [];
	slot.watch((inService) => told.push(inService));
	const run = async (outcome?: PosterError): Promise<void> => {
		const made = slot.prove(job, ignore, never);
		inner.end(outcome ?? MADE);
		await (outcome === undefined ? made : assert.rejects(made, outcome));
	};
	return { clock, inner, told, run };
}

test('repeated faults of a device take it out of service, and it gets another try within two epochs', async () => {
	const { clock, told, run } = alone();
	for (const fault of [fallback, crash]) await run(fault);
	assert.deepEqual(told, []);
	await run(noGpu);
	assert.deepEqual(told, [false]);
	clock.advance(EPOCH_MS);
	await settled();
	assert.deepEqual(told, [false]);
	clock.advance(EPOCH_MS);
	await settled();
	assert.deepEqual(told, [false, true]);
	// One more fault takes it out of service again.
	await run(fallback);
	assert.deepEqual(told, [false, true, false]);
	clock.advance(2 * EPOCH_MS);
	await settled();
	await run();
	await run(fallback);
	assert.deepEqual(told, [false, true, false, true]);
});

test('a proof resets the fault count, and job errors do not count', async () => {
	const { told, run } = alone();
	const others = Array.from({ length: limits.gpuFaults }, () => [badJob, cancelled]).flat();
	for (const outcome of [fallback, fallback, undefined, fallback, fallback, ...others]) await run(outcome);
	assert.deepEqual(told, []);
});

test('a slot returns to service only when both GPU and worker are healthy', async () => {
	const { clock, inner, told, run } = alone();
	for (const fault of [crash, crash, crash]) await run(fault);
	inner.changed(false, crash);
	clock.advance(2 * EPOCH_MS);
	await settled();
	assert.equal(told.at(-1), false);
	inner.changed(true);
	assert.equal(told.at(-1), true);
});

/** Two slots of one worker. */
function pair() {
	const clock = new ManualClock();
	const a = new Slot('gpu-0');
	const b = new Slot('gpu-0-ahead');
	const [first, spare] = new GpuDevice([a, b], new GpuWatch('gpu-0', NO_PROBES, clock, EPOCH_MS)).slots;
	assert.ok(first !== undefined && spare !== undefined);
	const told: (readonly [string, boolean, unknown])[] = [];
	for (const slot of [first, spare]) slot.watch((inService, why) => told.push([slot.name, inService, why]));
	const prove = (slot: ProverSlot, signal = never): Promise<ProofOutput> => slot.prove(job, ignore, signal);
	const run = async (engine: ProofEngine, stock: boolean, proofType = job.statement.proofType): Promise<void> => {
		const made = first.prove({ ...job, statement: { ...job.statement, proofType }, stock }, ignore, never);
		a.end({ ...MADE, engine });
		await made;
	};
	return { clock, a, b, first, spare, told, prove, run };
}

const isOfFirst = ([name]) => name === 'gpu-0';

test('the spare slot is in service only after a proof by the own engine, and raises no alarm', async () => {
	const { told, first, spare, run } = pair();
	assert.deepEqual([first.spareOf, spare.spareOf], [undefined, 'gpu-0']);
	assert.deepEqual(told, [['gpu-0-ahead', false, undefined]]);
	await run('stock', false);
	await run('own', false);
	assert.deepEqual(told.slice(1), [['gpu-0-ahead', true, undefined]]);
	// The node asks for the stock engine while the own one is demoted.
	await run('stock', true);
	assert.deepEqual(told.slice(2), [['gpu-0-ahead', false, undefined]]);
});

test('one proof type on the stock engine keeps the spare slot out of service', async () => {
	const { told, run } = pair();
	told.length = 0;
	await run('own', false, 10);
	await run('stock', false, 11);
	await run('own', false, 10);
	assert.deepEqual(
		told.map(([, inService]) => inService),
		[true, false],
	);
	await run('own', false, 11);
	assert.deepEqual(told.at(-1), ['gpu-0-ahead', true, undefined]);
});

test('a failed GPU takes both slots out of service, with one alarm', async () => {
	const { clock, a, told, first, prove, run } = pair();
	await run('own', false);
	told.length = 0;
	for (const fault of [fallback, fallback, noGpu]) {
		const made = prove(first);
		a.end(fault);
		await assert.rejects(made, fault);
	}
	assert.deepEqual(told, [
		['gpu-0', false, noGpu],
		['gpu-0-ahead', false, undefined],
	]);
	clock.advance(2 * EPOCH_MS);
	await settled();
	assert.deepEqual(
		told.slice(2).map(([name, inService]) => [name, inService]),
		[
			['gpu-0', true],
			['gpu-0-ahead', true],
		],
	);
});

for (const [what, theirs, end] of [
	['was cancelled', cancelled, exited(0)],
	['left the GPU', fallback, exited(3)],
	[
		'had to be killed for it',
		cancelled,
		new PosterError('prover-crashed', 'gone', { cause: new PosterError('prover-cancelled', 'killed') }),
	],
] as const) {
	test(`a job is silently retried alone when the other job ${what}`, async () => {
		const { a, b, first, spare, prove } = pair();
		const left = prove(first);
		const lost = prove(spare);
		b.end(end);
		await settled();
		assert.equal(b.started, 1, 'the other one is not over yet');
		a.end(theirs);
		await assert.rejects(left, theirs);
		await until('it is there again', () => b.jobs.length === 1);
		// The worker is its own until then.
		const next = prove(first);
		assert.equal(a.jobs.length, 0);
		b.end(MADE);
		assert.equal(await lost, MADE);
		await until('the next one is there', () => a.jobs.length === 1);
		a.end(MADE);
		await next;
	});
}

test('a deliberate worker exit is not a GPU fault, even after its job has ended', async () => {
	const { a, b, told, first, spare, prove } = pair();
	for (let n = 0; n < limits.gpuFaults; n++) {
		const left = assert.rejects(prove(first), cancelled);
		const lost = assert.rejects(prove(spare), badJob);
		a.end(cancelled);
		await left;
		b.end(exited(0));
		await until('it is there again', () => b.jobs.length === 1);
		b.end(badJob);
		await lost;
	}
	assert.deepEqual(told.filter(isOfFirst), []);
});

test('two that die together are proven again one after the other, and only the one that dies alone is blamed', async () => {
	const { a, b, told, first, spare, prove, run } = pair();
	await run('own', false);
	told.length = 0;
	const runs = [prove(first), prove(spare)] as const;
	const bad = assert.rejects(runs[0], crash);
	a.end(crash);
	b.end(crash);
	await until('one is there again', () => a.jobs.length + b.jobs.length === 1);
	assert.equal(b.jobs.length, 0);
	a.end(crash);
	await until('the other one is', () => b.jobs.length === 1);
	b.end(MADE);
	await runs[1];
	await bad;
	assert.deepEqual([a.started, b.started], [3, 2]);
	// One death of both, one of the bad one: two faults, and then a proof.
	assert.deepEqual(told.filter(isOfFirst), []);
});

test('two shared crashes and one single crash count as three faults', async () => {
	const { a, b, told, first, spare, prove } = pair();
	for (let n = 0; n < 2; n++) {
		const both = [assert.rejects(prove(first), badJob), assert.rejects(prove(spare), badJob)];
		a.end(crash);
		b.end(crash);
		for (const slot of [a, b]) {
			await until('it is there again', () => slot.jobs.length === 1);
			slot.end(badJob);
		}
		await Promise.all(both);
	}
	assert.deepEqual(told.filter(isOfFirst), []);
	const last = prove(first);
	a.end(crash);
	await assert.rejects(last, crash);
	assert.deepEqual(told.filter(isOfFirst), [['gpu-0', false, crash]]);
});

test('a job that waits for the worker is cancelled at once', async () => {
	const { a, b, first, spare, prove } = pair();
	const stop = new AbortController();
	const stays = prove(first);
	const waits = prove(spare, stop.signal);
	b.end(exited(0));
	await settled();
	stop.abort();
	await assert.rejects(waits, { code: 'prover-cancelled' });
	assert.equal(b.started, 1);
	a.end(MADE);
	await stays;
});

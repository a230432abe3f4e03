/** Which failures count against a GPU, and which against a job. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { actorId, hex32 } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { GpuSlot } from '../../../../../src/io/native/gpu/gpu-slot.ts';
import { GpuWatch, NO_PROBES } from '../../../../../src/io/native/gpu/gpu-watch.ts';
import type { ProofJob, ProofOutput, ProverSlot } from '../../../../../src/ports/prover.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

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
const crash = new PosterError('prover-crashed', 'gone');

/** Waits for pending callbacks. */
const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

class Slot implements ProverSlot {
	readonly name: string;
	/** The running jobs. */
	readonly jobs: PromiseWithResolvers<ProofOutput>[] = [];
	changed: Parameters<ProverSlot['watch']>[0] = ignore;
	constructor(name: string) {
		this.name = name;
	}
	prove(): Promise<ProofOutput> {
		const end = Promise.withResolvers<ProofOutput>();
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
	const slot = new GpuSlot(inner, new GpuWatch('gpu-0', NO_PROBES, clock, EPOCH_MS));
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

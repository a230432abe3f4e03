/**
 * A proof can lose its shared worker when another job ends. The wait must not count as a hang, and the first attempt
 * must not affect progress or time estimates.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Event } from '../../src/core/api.ts';
import { Bitfield } from '../../src/domain/bitfield.ts';
import { PosterError } from '../../src/domain/errors.ts';
import { limits } from '../../src/domain/limits.ts';
import type { WorkItem } from '../../src/domain/work.ts';
import { GpuDevice } from '../../src/io/native/gpu/gpu-device.ts';
import { GpuWatch, NO_PROBES } from '../../src/io/native/gpu/gpu-watch.ts';
import { StepTimes } from '../../src/node/base/runtime/step-times.ts';
import { ManifestStore } from '../../src/node/proving/chain/manifest-store.ts';
import { ProofTimes } from '../../src/node/proving/prover/proof-times.ts';
import { Proving } from '../../src/node/proving/prover/proving.ts';
import type { ProofJob, ProofOutput, ProofPhase, ProverSlot } from '../../src/ports/prover.ts';
import { MemoryStore } from '../support/fakes/memory-store.ts';
import { ManualClock } from '../support/manual-clock.ts';
import { memoryLog } from '../support/memory-log.ts';
import { supervised } from '../support/supervised.ts';
import { until } from '../support/until.ts';
import { fakeManifest, workOf } from '../support/work-items.ts';

/** The duration of a healthy proof. */
const PHASE_MS = { read: 1_000, circuit: 5_000, synthesis: 60_000, prove: 110_000 };
const WHOLE_MS = 176_000;
const MADE: ProofOutput = { proof: new Uint8Array(192), phaseMs: PHASE_MS, device: 'a GPU', engine: 'own' };
const FIRST = 'gpu-0';
const SPARE = 'gpu-0-ahead';

const died = (exitCode: number | null): PosterError =>
	new PosterError('prover-crashed', 'gone', {
		cause: new PosterError('native-exited', 'gone', { meta: { exitCode } }),
	});

interface Attempt extends PromiseWithResolvers<ProofOutput> {
	readonly heard: (phase: ProofPhase) => void;
}

/** A slot whose attempts the test completes. */
class WorkerSlot implements ProverSlot {
	readonly name: string;
	readonly attempts: Attempt[] = [];
	constructor(name: string) {
		this.name = name;
	}
	prove(_: ProofJob, heard: (phase: ProofPhase) => void, signal: AbortSignal): Promise<ProofOutput> {
		const end = Promise.withResolvers<ProofOutput>();
		signal.addEventListener('abort', () => end.reject(new PosterError('prover-cancelled', 'cancelled')));
		this.attempts.push({ ...end, heard });
		return end.promise;
	}
	async attempt(n: number): Promise<Attempt> {
		await until(`${this.name} has attempt ${n}`, () => this.attempts.length === n);
		const attempt = this.attempts.at(-1);
		assert.ok(attempt !== undefined);
		return attempt;
	}
	watch(): void {}
	async close(): Promise<void> {}
}

async function setUp() {
	const clock = new ManualClock();
	const first = new WorkerSlot(FIRST);
	const spare = new WorkerSlot(SPARE);
	const store = new MemoryStore();
	const proofTimes = await ProofTimes.load(store, memoryLog());
	const manifestStore = new ManifestStore(store);
	const manifest = fakeManifest(1, 2);
	await manifestStore.put(manifest);
	const work = workOf(manifest);
	const other: WorkItem = { ...work, id: '11'.repeat(32) as WorkItem['id'] };
	for (const slot of [FIRST, SPARE]) await proofTimes.learn(slot, work.proofType, { ms: WHOLE_MS, ...MADE });
	const events: Event[] = [];
	const proving = new Proving(
		{
			...(await supervised(new GpuDevice([first, spare], new GpuWatch(FIRST, NO_PROBES, clock, 30_000)).slots, {
				clock,
				proofTimes,
			})),
			manifestStore,
			clock,
			log: memoryLog(),
		},
		{
			spool: async () => ({ path: '/nowhere', slotOf: () => 0 }),
			times: new StepTimes(),
			proofTimes,
			enqueue: (event) => events.push(event),
			progressed: { emit: () => undefined },
		},
	);
	const prove = (item: WorkItem, slot: string): Promise<void> => {
		const patience = { attempts: 0, spareMs: Number.MAX_SAFE_INTEGER };
		return proving.prove({ type: 'prove', work: item, slot, skipped: Bitfield.empty, ...patience });
	};
	const failures = (): string[] =>
		events.flatMap((event) => (event.type === 'prove-failed' ? [`${event.slot} ${event.code}`] : []));
	/** Runs each phase for its usual duration. */
	const run = ({ heard }: Attempt, phases: readonly (keyof typeof PHASE_MS)[]): void => {
		for (const phase of phases) {
			heard({ phase, state: 'start', engine: 'own' });
			clock.advance(PHASE_MS[phase]);
			heard({ phase, state: 'end', ms: PHASE_MS[phase] });
		}
	};
	return { clock, first, spare, proofTimes, events, work, other, prove, failures, run };
}

const ALL = ['read', 'circuit', 'synthesis', 'prove'] as const;

test('waiting for a worker is not a hang, and the proof time excludes the wait and the lost attempt', async () => {
	const { clock, first, spare, proofTimes, events, work, other, prove, failures, run } = await setUp();
	const runs = [prove(work, FIRST), prove(other, SPARE)];
	const one = await first.attempt(1);
	const two = await spare.attempt(1);
	one.heard({ phase: 'prove', state: 'start', engine: 'own' });
	two.heard({ phase: 'read', state: 'start' });
	clock.advance(500);
	one.reject(died(null));
	two.reject(died(null));
	const again = await first.attempt(2);
	run(again, ALL);
	assert.deepEqual([failures(), spare.attempts.length], [[], 1], 'it waits for one that is well');
	again.resolve(MADE);
	const last = await spare.attempt(2);
	// The worker restarts.
	clock.advance(limits.hedgeLeastMs);
	run(last, ALL);
	last.resolve(MADE);
	await Promise.all(runs);
	const took = events.flatMap((event) => (event.type === 'proved' ? [event.proveMs] : []));
	assert.deepEqual([failures(), took], [[], [WHOLE_MS, WHOLE_MS]]);
	for (const slot of [FIRST, SPARE]) assert.equal(proofTimes.whole(slot, work.proofType)?.p95Ms, WHOLE_MS);
});

test('a second attempt reports its own progress and is cancelled if it hangs', async () => {
	const { clock, spare, events, work, prove, failures, run } = await setUp();
	const ended = prove(work, SPARE);
	const lost = await spare.attempt(1);
	run(lost, ['read', 'circuit', 'synthesis']);
	lost.reject(died(0));
	const again = await spare.attempt(2);
	run(again, ['read']);
	const last = events.findLast(({ type }) => type === 'prove-progress');
	assert.ok(last?.type === 'prove-progress');
	assert.equal(last.permille, Math.floor((1_000 * PHASE_MS.read) / WHOLE_MS));
	again.heard({ phase: 'circuit', state: 'start', engine: 'own' });
	clock.advance(Math.max(2 * PHASE_MS.circuit, limits.hedgeLeastMs));
	await ended;
	assert.deepEqual(failures(), [`${SPARE} prover-hung`]);
});

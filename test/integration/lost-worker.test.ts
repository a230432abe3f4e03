/**
 * A GPU's proof can lose its worker, and then go to another engine. The look at the card in between must not count as a
 * hang, and the first attempt must not affect progress or time estimates.
 */

import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import type { Event } from '../../src/core/api.ts';
import { Bitfield } from '../../src/domain/bitfield.ts';
import { PosterError } from '../../src/domain/errors.ts';
import { limits } from '../../src/domain/limits.ts';
import { GpuSlot } from '../../src/io/native/gpu/gpu-slot.ts';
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
const SLOT = 'gpu-0';
const DEVICE_ERROR = new PosterError('prover-failed', 'left', { meta: { code: 'gpu-fallback' } });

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
		if (signal.aborted) return Promise.reject(new PosterError('prover-cancelled', 'cancelled'));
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
	const worker = new WorkerSlot(SLOT);
	const smiAnswer = Promise.withResolvers<object>();
	const status = mock.fn(() => smiAnswer.promise);
	const slot = new GpuSlot(worker, new GpuWatch(SLOT, { ...NO_PROBES, status }, clock, 30_000));
	const withSecondEngine = { prove: (...order) => slot.prove(...order).catch(() => slot.prove(...order)) };
	/** Fails the first attempt, and returns the second. nvidia-smi takes `smiMs` in between. */
	const retry = async (lost: Attempt, smiMs: number): Promise<Attempt> => {
		lost.reject(DEVICE_ERROR);
		await until('nvidia-smi runs', () => status.mock.callCount() > 0);
		clock.advance(smiMs);
		smiAnswer.resolve({});
		return worker.attempt(2);
	};
	const store = new MemoryStore();
	const proofTimes = await ProofTimes.load(store, memoryLog());
	const manifestStore = new ManifestStore(store);
	const manifest = fakeManifest(1, 2);
	await manifestStore.put(manifest);
	const work = workOf(manifest);
	await proofTimes.learn(SLOT, work.proofType, { ms: WHOLE_MS, ...MADE });
	const events: Event[] = [];
	const proving = new Proving(
		{
			...(await supervised([slot], { clock, proofTimes, engines: { manage: () => withSecondEngine } })),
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
	const prove = (): Promise<void> => {
		const patience = { attempts: 0, spareMs: Number.MAX_SAFE_INTEGER };
		return proving.prove({ type: 'prove', work, slot: SLOT, skipped: Bitfield.empty, ...patience });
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
	return { clock, worker, retry, proofTimes, events, work, prove, failures, run };
}

const ALL = ['read', 'circuit', 'synthesis', 'prove'] as const;

test('waiting for a worker is not a hang, and the proof time excludes the wait and the lost attempt', async () => {
	const { clock, worker, retry, proofTimes, events, work, prove, failures, run } = await setUp();
	const ended = prove();
	const lost = await worker.attempt(1);
	lost.heard({ phase: 'read', state: 'start' });
	clock.advance(500);
	const again = await retry(lost, 3 * limits.hedgeLeastMs);
	run(again, ALL);
	again.resolve(MADE);
	await ended;
	const took = events.flatMap((event) => (event.type === 'proved' ? [event.proveMs] : []));
	assert.deepEqual([failures(), took], [[], [WHOLE_MS]]);
	assert.equal(proofTimes.whole(SLOT, work.proofType)?.p95Ms, WHOLE_MS);
});

test('a second attempt reports its own progress and is cancelled if it hangs', async () => {
	const { clock, worker, retry, events, prove, failures, run } = await setUp();
	const ended = prove();
	const lost = await worker.attempt(1);
	run(lost, ['read', 'circuit', 'synthesis']);
	const again = await retry(lost, 0);
	run(again, ['read']);
	const last = events.findLast(({ type }) => type === 'prove-progress');
	assert.ok(last?.type === 'prove-progress');
	assert.equal(last.permille, Math.floor((1_000 * PHASE_MS.read) / WHOLE_MS));
	again.heard({ phase: 'circuit', state: 'start', engine: 'own' });
	clock.advance(Math.max(2 * PHASE_MS.circuit, limits.hedgeLeastMs));
	await ended;
	assert.deepEqual(failures(), [`${SLOT} prover-hung`]);
});

import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { resultHash } from '../../../../../src/codec/mesh/work-id.ts';
import type { Event } from '../../../../../src/core/api.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { StepTimes } from '../../../../../src/node/base/runtime/step-times.ts';
import { ManifestStore } from '../../../../../src/node/proving/chain/manifest-store.ts';
import { ProofTimes } from '../../../../../src/node/proving/prover/proof-times.ts';
import { Proving } from '../../../../../src/node/proving/prover/proving.ts';
import type { Clock } from '../../../../../src/ports/clock.ts';
import { fakeVanilla } from '../../../../support/fakes/fake-proofs.ts';
import { FakeProverSlot, FakeVerifier } from '../../../../support/fakes/fake-prover.ts';
import { MemoryStore } from '../../../../support/fakes/memory-store.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { holdNext, supervised } from '../../../../support/supervised.ts';
import { systemClock } from '../../../../support/system-clock.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';
import { until } from '../../../../support/until.ts';
import { fakeManifest, workOf } from '../../../../support/work-items.ts';

/** The slot events sent to the core. */
async function watched(slots: readonly FakeProverSlot[]): Promise<readonly Event[]> {
	const { supervisors, events } = await supervised(slots);
	supervisors.watchService();
	return events;
}

test('the core gets every change of the slots’ service state, with reasons', async () => {
	const slots = ['a', 'b', 'c'].map((name) => new FakeProverSlot(name));
	const events = await watched(slots);
	slots[1]?.setInService(false, new PosterError('native-refused', 'no', { advice: 'build' }));
	slots[0]?.setInService(false, new Error('gone'));
	slots[0]?.setInService(false, new Error('gone for good'));
	slots[1]?.setInService(true);
	slots[0]?.setInService(true);
	const refused = { slot: 'b', reason: 'no', advice: 'build' };
	const gone = { slot: 'a', reason: 'gone' };
	const forGood = { slot: 'a', reason: 'gone for good' };
	assert.deepEqual(events, [
		{ type: 'slots', slots: ['a', 'c'], out: [refused] },
		{ type: 'slots', slots: ['c'], out: [refused, gone] },
		// An alarm keeps the reason that it was raised for: it ends, and a new one is raised.
		{ type: 'slots', slots: ['c'], out: [refused] },
		{ type: 'slots', slots: ['c'], out: [refused, forGood] },
		{ type: 'slots', slots: ['b', 'c'], out: [forGood] },
		{ type: 'slots', slots: ['a', 'b', 'c'], out: [] },
	]);
});

/** One slot with a gathered job, and the events sent to the core. */
async function oneSlot(t: TestContext, clock: Clock, { spool: otherSpool, ...options } = {}) {
	const events: Event[] = [];
	const manifest = fakeManifest(1, 2);
	const work = workOf(manifest);
	const slot = new FakeProverSlot('a');
	const proofTimes = await ProofTimes.load(new MemoryStore(), memoryLog());
	const manifestStore = new ManifestStore(new MemoryStore());
	await manifestStore.put(manifest);
	const folder = temporaryFolder('poster-proving-', t);
	const spool = { path: join(folder, 'spool'), slotOf: (sector: number) => sector - 1 };
	await writeFile(spool.path, Buffer.concat(manifest.map((sector) => fakeVanilla(work, sector))));
	const node = await supervised([slot], { clock, proofTimes, ...options });
	const proving = new Proving(
		{ ...node, manifestStore },
		{
			spool: otherSpool ?? (async () => spool),
			times: new StepTimes(),
			proofTimes,
			enqueue: (event) => events.push(event),
			progressed: { emit: () => undefined },
		},
	);
	/** Verifies the proof, as the core would. */
	const prove = async (spareMs = Number.MAX_SAFE_INTEGER, attempts = 0): Promise<void> => {
		const told = events.length;
		const job = { work, slot: 'a', skipped: Bitfield.empty } as const;
		await proving.prove({ type: 'prove', ...job, attempts, spareMs, usualMs: 60_000 });
		const proved = events.slice(told).find((event) => event.type === 'proved');
		if (proved === undefined) return;
		const { proof } = proved;
		const { skipped } = job;
		await proving.verify({ type: 'verify', work, hash: resultHash(proof, skipped), proof, skipped });
	};
	return { events, work, slot, proofTimes, proving, prove, alarms: node.alarms, verifier: node.verifier };
}

test('a proof cancelled while waiting for its spool ends at once', async (t) => {
	const log = memoryLog();
	const spool = () => new Promise<never>(() => undefined);
	const { proving, work, events } = await oneSlot(t, systemClock, { log, spool });
	for (const [hung, code] of [
		[{}, 'prover-cancelled'],
		[{ hung: true }, 'prover-hung'],
	] as const) {
		const job = { work, slot: 'a', skipped: Bitfield.empty, attempts: 0, spareMs: 0 } as const;
		const ended = proving.prove({ type: 'prove', ...job });
		proving.cancel({ type: 'prove-cancel', work: work.id, slot: 'a', ...hung });
		await ended;
		assert.deepEqual(events.splice(0), [{ type: 'prove-failed', work: work.id, slot: 'a', code }]);
	}
	assert.deepEqual(
		log.entries.map(({ message }) => message),
		['a proof was cancelled', 'a proof failed'],
	);
});

test('a phase that hangs when another attempt would come too late is left to run', async (t) => {
	const clock = new ManualClock();
	const { slot, proofTimes, work, events, prove } = await oneSlot(t, clock);
	await proofTimes.learn('a', work.proofType, { ms: 60_000, phaseMs: { prove: 60_000 }, device: 'cpu' });
	const held = holdNext(slot);
	const ended = prove(0);
	await held;
	clock.advance(600_000);
	slot.release();
	await ended;
	assert.equal(events.at(-1).verdict, 'good');
});

for (const reportsPhases of [true, false]) {
	test(`a hung proof ${reportsPhases ? 'with' : 'without'} phases is aborted, and each attempt gets twice as long`, async (t) => {
		const clock = new ManualClock();
		const { slot, proofTimes, work, events, prove, alarms } = await oneSlot(t, clock);
		await proofTimes.learn('a', work.proofType, { ms: 60_000, phaseMs: { prove: 60_000 }, device: 'cpu' });
		for (const [attempts, limitMs] of [120_000, 240_000].entries()) {
			const held = holdNext(slot);
			const { prove: make } = slot;
			if (!reportsPhases) slot.prove = (job, _, signal) => make(job, () => undefined, signal);
			const ended = prove(undefined, attempts);
			await held;
			clock.advance(limitMs - 1);
			assert.equal(slot.deaths, attempts);
			clock.advance(1);
			await ended;
			assert.deepEqual([events.at(-1).code, alarms.list()[0].facts.severity], ['prover-hung', 'critical']);
		}
	});
}

test('a proof is verified once, for the supervisor and the core', async (t) => {
	const clock = new ManualClock();
	const { verifier, prove } = await oneSlot(t, clock);
	const { mock } = t.mock.method(verifier, 'verifyPost');
	await prove();
	clock.advance(1);
	await clock.nextTurn();
	assert.equal(mock.callCount(), 1);
});

test('the own engine’s timings do not apply to a stock proof', async (t) => {
	const { slot, proofTimes, work, events, prove } = await oneSlot(t, systemClock);
	const { prove: make } = slot;
	const engineChanged = (): unknown[] =>
		events.splice(0).flatMap((event) => ('engineChanged' in event ? [event.type] : []));
	slot.prove = async (...job) => ({ ...(await make.apply(slot, job)), engine: 'own' });
	await prove();
	assert.deepEqual(engineChanged(), []);
	await prove();
	assert.deepEqual(new Set(engineChanged()), new Set());
	slot.prove = async (...job) => ({ ...(await make.apply(slot, job)), engine: 'stock' });
	await prove();
	assert.deepEqual(new Set(engineChanged()), new Set(['proved']));
	assert.equal(proofTimes.isOwn('a', work.proofType), false);
	await prove();
	assert.deepEqual(engineChanged(), []);
});

test('timings are saved only after the proof verifies', async (t) => {
	const { slot, proofTimes, work, prove } = await oneSlot(t, systemClock);
	const { prove: make } = slot;
	slot.prove = async (...job) => ({ ...(await make.apply(slot, job)), proof: new Uint8Array(192) });
	await prove();
	assert.equal(proofTimes.whole('a', work.proofType), undefined);
	slot.prove = make;
	await prove();
	assert.equal(proofTimes.whole('a', work.proofType)?.proofs, 1);
});

test('a pause is reported to the core and excluded from timings', async (t) => {
	const clock = new ManualClock();
	const pausedMs = new Map<string, number>();
	const { slot, proofTimes, proving, work, events, prove } = await oneSlot(t, clock, {
		pausedMs: (name) => pausedMs.get(name) ?? 0,
	});
	const proveMs = async (meanwhile: () => void): Promise<unknown[]> => {
		slot.hold();
		const run = prove();
		await until('it is in its last phase', () =>
			events.some((event) => event.type === 'prove-progress' && event.phase === 'prove'),
		);
		meanwhile();
		clock.advance(5_000);
		proving.onPaused(new Set(pausedMs.keys()));
		slot.release();
		await run;
		return events.splice(0).flatMap((event): unknown[] => {
			if (event.type === 'proved') return [event.proveMs, event.untimed === true];
			return event.type === 'prove-progress' && event.phase === 'paused' ? ['told'] : [];
		});
	};
	pausedMs.set('a', 1_000);
	assert.deepEqual(await proveMs(() => void pausedMs.set('a', 4_000)), ['told', 2_000, true]);
	assert.equal(proofTimes.whole('a', work.proofType), undefined);
	pausedMs.clear();
	assert.deepEqual(await proveMs(() => undefined), [5_000, false], 'a slot that goes on');
	assert.equal(proofTimes.whole('a', work.proofType)?.p95Ms, 5_000);
});

test('a damaged parameter file raises the slot’s alarm at the first failure, and a bad job does not', async (t) => {
	const { slot, alarms, prove } = await oneSlot(t, systemClock);
	for (const code of ['bad-vanilla', 'bad-params']) {
		slot.failNext.push(new PosterError('prover-failed', `reason of ${code}`, { advice: 'fix it', meta: { code } }));
		await prove();
	}
	assert.partialDeepStrictEqual(alarms.list(), [
		{ code: 'slot-fails', subject: 'a', facts: { reason: 'reason of bad-params', advice: 'fix it', failures: 1 } },
	]);
});

test('partly filled partitions end a slow period, but never count as faster than a full one', async (t) => {
	const clock = new ManualClock();
	const { slot, proofTimes, proving, work, events } = await oneSlot(t, clock);
	const proof = new Uint8Array(192);
	t.mock.method(FakeVerifier.prototype, 'verifyPost', async () => ({ ok: true }));
	const prove = async (ms: number, skipped: Bitfield) => {
		let merged: boolean | undefined;
		slot.prove = async ({ mergePadding }) => {
			merged = mergePadding;
			clock.advance(ms);
			return { proof, phaseMs: {}, device: 'cpu', engine: 'own' };
		};
		await proving.prove({ type: 'prove', work, slot: 'a', skipped, attempts: 0, spareMs: 0 });
		await proving.verify({ type: 'verify', work, hash: resultHash(proof, skipped), proof, skipped });
		const timed = events.findLast((event) => event.type === 'proved')?.untimed !== true;
		return { merged, timed, samples: proofTimes.whole('a', work.proofType)?.proofs };
	};
	const half = Bitfield.of([1]);
	assert.deepEqual(await prove(900, half), { merged: false, timed: true, samples: 1 }, 'the first proof');
	assert.deepEqual(await prove(300, half), { merged: true, timed: false, samples: 1 });
	assert.deepEqual(await prove(800, Bitfield.empty), { merged: true, timed: true, samples: 2 }, 'a full partition');
	assert.deepEqual(await prove(2_000, half), { merged: true, timed: true, samples: 3 }, 'the slot became slower');
	await prove(2_000, half);
	const planned: number[] = [];
	for (let deadline = 0; deadline < 6; deadline++) {
		clock.advance(30 * 60_000);
		await prove(500, half);
		planned.push(proofTimes.planningMs('a', work.proofType));
	}
	assert.deepEqual(planned, [2_000, 2_000, 2_000, 2_000, 800, 800]);
});

/** Answers from the prover, and the times that its supervisor gets. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Effect, EffectOf } from '../../../../../src/core/api.ts';
import { ClaimBench, decided, itemOf, leaseOf } from '../../../../support/claim-bench.ts';
import { of, secondsOf } from '../../../../support/submit-bench.ts';
import { gatherAll } from '../../events.ts';

const item = itemOf(0);
const P95_MS = 60_000;

/** Claims and gathers the partition, and returns the effects. */
function begin(bench: ClaimBench): EffectOf<'prove'> {
	for (let i = 0; i < 600; i++) {
		const [proof] = of([...bench.second(), ...gatherAll(bench, item), ...bench.second()], 'prove');
		if (proof !== undefined) return proof;
	}
	throw new Error('no proof was begun');
}

/** Begins a proof, ends it with these fields, and gives the verifier's verdict. */
function prove(bench: ClaimBench, fields: object, verdict = 'good'): void {
	const { slot } = begin(bench);
	bench.give({ type: 'proved', work: item.id, slot, proof: new Uint8Array(192), ...fields });
	const hash = bench.state.jobs.get(item.id)?.hash;
	assert.ok(hash);
	bench.give({ type: 'verified', work: item.id, hash, verdict });
}

function measured(bench: ClaimBench): void {
	bench.give({ type: 'measured', proofType: item.proofType, sectors: 4, ms: P95_MS });
}

test('the answer of a cancelled proof does not affect the next attempt or its slot', () => {
	const bench = new ClaimBench({ slots: 2 });
	bench.announce(item);
	const first = begin(bench);
	bench.give({ type: 'gather-lost', work: item.id, code: 'spool-full' });
	const second = begin(bench);
	assert.notEqual(second.slot, first.slot, 'the child of the first still runs');
	const late: readonly Effect[] = [
		...bench.give({ type: 'prove-progress', work: item.id, slot: first.slot, phase: 'groth16', permille: 900 }),
		...bench.give({ type: 'proved', work: item.id, slot: first.slot, proof: new Uint8Array(192), proveMs: 1 }),
		...bench.give({ type: 'prove-failed', work: item.id, slot: first.slot, code: 'prover-cancelled' }),
	];
	assert.deepEqual(decided(late, 'release'), []);
	assert.equal(bench.state.jobs.get(item.id)?.phase, 'prove');
	assert.equal(bench.state.jobs.get(item.id)?.permille, 0);
	assert.deepEqual([...bench.state.slots.busy], [[second.slot, item.id]]);
	bench.give({ type: 'prove-failed', work: item.id, slot: second.slot, code: 'prover-failed' });
	assert.equal(bench.state.slots.busy.size, 0);
	assert.equal(bench.state.jobs.has(item.id), false);
});

test('when a slot goes out of service, its queued job is released and a running proof continues', () => {
	const bench = new ClaimBench();
	bench.announce(item);
	begin(bench);
	const ahead = itemOf(1);
	bench.announce(ahead);
	while (!bench.state.jobs.has(ahead.id)) bench.second();
	assert.deepEqual(decided(bench.give({ type: 'slots', slots: ['slot0'] }), 'release'), []);
	const released = decided(bench.give({ type: 'slots', slots: [] }), 'release');
	assert.deepEqual(
		released.map(({ work, reason }) => [work, reason]),
		[[ahead.id, 'no-slot']],
	);
	assert.deepEqual(bench.state.jobs.keys(), [item.id]);
	assert.deepEqual(decided(secondsOf(bench, 10), 'claim'), []);
});

test('a hung proof is released, and the next attempt counts it', () => {
	const bench = new ClaimBench();
	measured(bench);
	bench.announce(item);
	for (let attempt = 0; attempt < 3; attempt++) {
		const { slot, attempts, usualMs } = begin(bench);
		assert.deepEqual([attempts, usualMs], [attempt, P95_MS]);
		const effects = bench.give({ type: 'prove-failed', work: item.id, slot, code: 'prover-hung' });
		assert.partialDeepStrictEqual(decided(effects, 'release'), [
			{ reason: 'prover-hung', facts: { reason: 'failed' } },
		]);
	}
});

test("the hang timeout uses the slot's own estimate, and is longer for an untimed slot", () => {
	const bench = new ClaimBench({ slots: 2 });
	measured(bench);
	bench.timeSlot('slot0', P95_MS);
	bench.give({ type: 'slots', slots: ['slot1'] });
	bench.announce(item);
	assert.equal(begin(bench).usualMs, 2 * P95_MS);
	bench.timeSlot('slot1', 5 * P95_MS);
	bench.give({ type: 'prove-failed', work: item.id, slot: 'slot1', code: 'prover-hung' });
	assert.equal(begin(bench).usualMs, 5 * P95_MS);
});

test("a peer's long failed attempt doubles the local hang timeout", () => {
	for (const [heldMs, limitMs] of [
		[P95_MS / 2, 2 * P95_MS],
		[P95_MS + 5_000, 4 * P95_MS],
	] as const) {
		const bench = new ClaimBench({ others: 1 });
		measured(bench);
		bench.announce(item);
		for (const end = bench.now + heldMs; bench.now < end; bench.second()) bench.beacon('p', [leaseOf(item)]);
		bench.beacon('p');
		const { attempts } = begin(bench);
		assert.equal(attempts, limitMs === 4 * P95_MS ? 1 : 0);
	}
});

test('no proof counts as hung before one has been timed', () => {
	const bench = new ClaimBench({ others: 1 });
	bench.beacon('p', [], { estimates: [{ proofType: item.proofType, device: 'cpu', p50Ms: 1, p95Ms: 1, p99Ms: 1 }] });
	bench.announce(item);
	assert.equal(begin(bench).usualMs, null);
});

test('the duration of an invalid proof is not learned', () => {
	const bench = new ClaimBench();
	measured(bench);
	bench.announce(item);
	for (const [verdict, known] of [
		['bad', 1],
		['good', 2],
	] as const) {
		prove(bench, { proveMs: 1 }, verdict);
		assert.equal(bench.state.durations.get(item.proofType)?.known.length, known);
	}
});

test('a duration that includes a failed attempt is not learned', () => {
	const bench = new ClaimBench();
	bench.announce(item);
	prove(bench, { proveMs: 3 * P95_MS, untimed: true });
	assert.equal(bench.state.durations.get(item.proofType), undefined);
});

test('the first proof after a fallback resets the learned durations', () => {
	const bench = new ClaimBench();
	measured(bench);
	bench.announce(item);
	prove(bench, { proveMs: 3 * P95_MS, engineChanged: true });
	const known = bench.state.durations.get(item.proofType)?.known ?? [];
	assert.equal(known.length, 1);
	assert.ok((known[0] ?? 0) >= 3 * P95_MS);
});

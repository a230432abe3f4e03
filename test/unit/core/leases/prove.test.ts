/** Answers from the prover, and the detection of hung proofs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Effect, EffectOf } from '../../../../src/core/api.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { ClaimBench, decided, itemOf, leaseOf } from '../../../support/claim-bench.ts';

const item = itemOf(0);
const all = Bitfield.of([0, 1, 2, 3]);
const P95_MS = 60_000;

function proofs(effects: readonly Effect[]): readonly EffectOf<'prove'>[] {
	return effects.flatMap((effect) => (effect.type === 'prove' ? [effect] : []));
}

/** Claims and gathers the partition, and returns the effects. */
function begin(bench: ClaimBench): EffectOf<'prove'> {
	for (let i = 0; i < 600; i++) {
		const effects = [
			...bench.second(),
			...bench.give({ type: 'gathered', work: item.id, peer: bench.id('self'), ok: all, failed: [] }),
			...bench.second(),
		];
		const [proof] = proofs(effects);
		if (proof !== undefined) return proof;
	}
	throw new Error('no proof was begun');
}

function seconds(bench: ClaimBench, count: number): readonly Effect[] {
	return Array.from({ length: count }, () => bench.second()).flat();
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
	assert.deepEqual(decided(seconds(bench, 10), 'claim'), []);
});

test('a proof stalled for twice its usual time is cancelled, and the next attempt gets twice as long', () => {
	const bench = new ClaimBench();
	measured(bench);
	bench.announce(item);
	let limitMs = 2 * P95_MS;
	for (let attempt = 0; attempt < 3; attempt++, limitMs *= 2) {
		const { slot } = begin(bench);
		assert.deepEqual(decided(seconds(bench, limitMs / 1_000 - 5), 'release'), []);
		// Any progress restarts the timer.
		bench.give({ type: 'prove-progress', work: item.id, slot, phase: 'groth16', permille: 500 });
		assert.deepEqual(decided(seconds(bench, limitMs / 1_000 - 5), 'release'), []);
		const effects = seconds(bench, 10);
		assert.equal(decided(effects, 'release')[0]?.reason, 'prover-hung', `attempt ${attempt}`);
		assert.equal(decided(effects, 'release')[0]?.facts?.['reason'], 'failed');
		const cancels = effects.filter(({ type }) => type === 'prove-cancel');
		assert.deepEqual(cancels, [{ type: 'prove-cancel', work: item.id, slot, hung: true }], 'its process is of no use');
		bench.give({ type: 'prove-failed', work: item.id, slot, code: 'prover-hung' });
	}
});

test("the hang timeout uses the slot's own estimate, and is longer for an untimed slot", () => {
	const bench = new ClaimBench({ slots: 2 });
	measured(bench);
	bench.timeSlot('slot0', P95_MS);
	bench.give({ type: 'slots', slots: ['slot1'] });
	bench.announce(item);
	begin(bench);
	assert.deepEqual(decided(seconds(bench, (4 * P95_MS) / 1_000 - 5), 'release'), []);
	bench.timeSlot('slot1', 5 * P95_MS);
	assert.deepEqual(decided(seconds(bench, (5 * P95_MS) / 1_000), 'release'), []);
	assert.equal(decided(seconds(bench, (2 * P95_MS) / 1_000), 'release')[0]?.reason, 'prover-hung');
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
		assert.deepEqual(decided(seconds(bench, limitMs / 1_000 - 5), 'release'), []);
		assert.equal(decided(seconds(bench, 10), 'release')[0]?.reason, 'prover-hung');
	}
});

test('a stalled proof keeps running past the point of no return', () => {
	const bench = new ClaimBench();
	measured(bench);
	bench.announce(item);
	const { slot, spareMs } = begin(bench);
	assert.ok(spareMs > 0, 'there is time for another attempt');
	for (const end = bench.now + spareMs; bench.now < end; ) {
		bench.give({ type: 'prove-progress', work: item.id, slot, phase: 'groth16', permille: 500 });
		assert.deepEqual(decided(seconds(bench, P95_MS / 1_000), 'release'), []);
	}
	assert.deepEqual(decided(seconds(bench, (4 * P95_MS) / 1_000), 'release'), []);
	assert.equal(bench.state.jobs.get(item.id)?.phase, 'prove');
});

test('no proof counts as hung before one has been timed', () => {
	const bench = new ClaimBench({ others: 1 });
	bench.beacon('p', [], { estimates: [{ proofType: item.proofType, device: 'cpu', p50Ms: 1, p95Ms: 1, p99Ms: 1 }] });
	bench.announce(item);
	begin(bench);
	assert.deepEqual(decided(seconds(bench, (10 * limits.hedgeLeastMs) / 1_000), 'release'), []);
});

test('a proof that fell back to the stock engine does not count as hung', () => {
	const bench = new ClaimBench();
	measured(bench);
	bench.announce(item);
	const { slot } = begin(bench);
	bench.give({ type: 'prove-progress', work: item.id, slot, phase: 'params', permille: 0, engineChanged: true });
	assert.deepEqual(decided(seconds(bench, (4 * P95_MS) / 1_000), 'release'), []);
	bench.give({ type: 'prove-failed', work: item.id, slot, code: 'prover-failed' });
	begin(bench);
	assert.equal(decided(seconds(bench, (5 * P95_MS) / 1_000), 'release')[0]?.reason, 'prover-hung', 'the next one is');
});

test('the duration of an invalid proof is not learned', () => {
	const bench = new ClaimBench();
	measured(bench);
	bench.announce(item);
	for (const [verdict, known] of [
		['bad', 1],
		['good', 2],
	] as const) {
		const { slot } = begin(bench);
		bench.give({ type: 'proved', work: item.id, slot, proof: new Uint8Array(192), proveMs: 1 });
		const hash = bench.state.jobs.get(item.id)?.hash;
		assert.ok(hash);
		bench.give({ type: 'verified', work: item.id, hash, verdict });
		assert.equal(bench.state.durations.get(item.proofType)?.known.length, known);
	}
});

test('a duration that includes a failed attempt is not learned', () => {
	const bench = new ClaimBench();
	bench.announce(item);
	const { slot } = begin(bench);
	const proof = new Uint8Array(192);
	bench.give({ type: 'proved', work: item.id, slot, proof, proveMs: 3 * P95_MS, untimed: true });
	const hash = bench.state.jobs.get(item.id)?.hash;
	assert.ok(hash);
	bench.give({ type: 'verified', work: item.id, hash, verdict: 'good' });
	assert.equal(bench.state.durations.get(item.proofType), undefined);
});

test('the first proof after a fallback resets the learned durations', () => {
	const bench = new ClaimBench();
	measured(bench);
	bench.announce(item);
	const { slot } = begin(bench);
	const proof = new Uint8Array(192);
	bench.give({ type: 'proved', work: item.id, slot, proof, proveMs: 3 * P95_MS, engineChanged: true });
	const hash = bench.state.jobs.get(item.id)?.hash;
	assert.ok(hash);
	bench.give({ type: 'verified', work: item.id, hash, verdict: 'good' });
	const known = bench.state.durations.get(item.proofType)?.known ?? [];
	assert.equal(known.length, 1);
	assert.ok((known[0] ?? 0) >= 3 * P95_MS);
});

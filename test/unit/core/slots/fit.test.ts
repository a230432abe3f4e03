import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fitProofs, type Slot } from '../../../../src/core/slots/index.ts';

/** An epoch lasts 1 ms, so the safety margin is 8 ms. */
function fitsOf(slots: readonly Slot[], ...demands: readonly { proofs: number; closeMs?: number }[]) {
	const all = demands.map((demand) => ({ startMs: 0, closeMs: 1_000, ...demand }));
	return [...fitProofs(all, slots, 1)].map(([, fit]) => fit);
}

const endsOf = (...args: Parameters<typeof fitsOf>) => fitsOf(...args).map(({ endMs }) => endMs);
const slot = (ms: number, more: Partial<Slot> = {}): Slot => ({ proofMs: () => ms, ...more });

test('equal slots finish in whole rounds, and the next demand gets those that the last round leaves free', () => {
	const demands = [1, 7, 1, 15, 1].map((proofs) => ({ proofs }));
	assert.deepEqual(endsOf([slot(10, { count: 8 })], ...demands), [10, 10, 20, 30, 40]);
	assert.deepEqual(endsOf(Array(8).fill(slot(10)), ...demands), [10, 10, 20, 30, 40]);
});

test('a fast slot finishes many proofs while a slow one finishes one', () => {
	const ends = [1, 2, 3, 4, 5, 6].flatMap((proofs) => endsOf([slot(44), slot(15), slot(38)], { proofs }));
	assert.deepEqual(ends, [15, 30, 38, 44, 45, 60]);
});

test('a busy slot starts when it is free', () => {
	assert.deepEqual(endsOf([slot(10, { busyMs: 3 })], { proofs: 2 }), [23]);
});

test('proofs that miss their close keep the slot only until then', () => {
	assert.deepEqual(endsOf([slot(10)], { proofs: 9, closeMs: 35 }, { proofs: 1 }), [90, 45]);
});

test('a reserve slot gets only the proofs that would miss the safety margin', () => {
	const slots = [slot(10), slot(12, { isReserve: true })];
	const inReserve = [3, 4, 5].map((proofs) => fitsOf(slots, { proofs, closeMs: 38 })[0]?.reserveProofs);
	assert.deepEqual(inReserve, [0, 1, 2]);
});

test('a demand that no timed slot accepts has no end', () => {
	const [fit] = fitsOf([{ proofMs: () => null }, { proofMs: () => 'untimed' }], { proofs: 1 });
	assert.partialDeepStrictEqual(fit, { endMs: null, slots: 0, untimedSlots: 1 });
});

/** Slots of different speed that work on many proofs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makespanMs } from '../../../../src/core/slots/index.ts';

test('equal slots finish in whole rounds', () => {
	const slots = [{ slots: 8, proofMs: 10 }];
	assert.deepEqual(
		[1, 8, 9, 24, 25].map((proofs) => makespanMs(slots, proofs)),
		[10, 10, 20, 30, 40],
	);
});

test('a fast slot finishes many proofs while a slow one finishes one', () => {
	const slots = [
		{ slots: 1, proofMs: 44 },
		{ slots: 1, proofMs: 15 },
		{ slots: 1, proofMs: 38 },
	];
	assert.deepEqual(
		[1, 2, 3, 4, 5, 6].map((proofs) => makespanMs(slots, proofs)),
		[15, 38, 44, 44, 45, 76],
	);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MINER, OTHER_MINER } from '../../../../support/core.ts';
import { ProverWorld, SECTORS } from '../../../../support/prover-world.ts';

test('no proof is cancelled for a better one that would end after the hold', () => {
	const miners = [
		{ miner: MINER, due: { 160: 1 }, near: 900 },
		{ miner: OTHER_MINER, due: { 218: 1 }, near: SECTORS },
	];
	// A proof takes 12 epochs, and the hold ends at 234.
	const proofsBegun = (back: number): number => {
		const world = new ProverWorld({ miners, far: (at) => (at < back ? null : 0), proofMs: 360_000 });
		world.runTo(226);
		return world.begun;
	};
	assert.deepEqual([221, 223].map(proofsBegun), [3, 2]);
});

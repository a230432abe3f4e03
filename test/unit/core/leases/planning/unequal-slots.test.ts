/** One prover has a fast slot and a much slower one. The deadline closes at 240. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MINER } from '../../../../support/core.ts';
import { ProverWorld, type WorldOptions } from '../../../../support/prover-world.ts';

function withSlowSlot(minutes: number, partitions: number, options: Partial<WorldOptions>): ProverWorld {
	const miners = [{ miner: MINER, due: { 160: partitions }, near: 600 }];
	return new ProverWorld({ miners, far: () => 0, proofMs: 180_000, slotMs: [180_000, minutes * 60_000], ...options });
}

test('a slow slot does not make the fast one skip sectors that it has time to read', () => {
	const world = withSlowSlot(25, 1, { from: 226, mount: (at) => (at < 226.5 ? 'hung' : null) });
	world.runTo(234);
	assert.deepEqual(world.leftOut(), [0]);
});

test('early proofs run in the fast slot if the slow one would end after the latest start', () => {
	const world = withSlowSlot(33, 2, { far: () => null });
	world.runTo(185);
	assert.deepEqual(world.leftOut(), [400, 400]);
});

test('a slow slot does not keep a hung proof from being restarted', () => {
	assert.deepEqual(withSlowSlot(35, 1, { hangs: 0 }).missed(), []);
});

test('a better proof waits for the fast slot if the slow one would end after the hold', () => {
	const world = withSlowSlot(8, 2, { far: (at) => (at < 219 ? null : 0) });
	world.runTo(219);
	assert.deepEqual(world.leftOut(), [400, 400]);
	world.runTo(234);
	assert.deepEqual(world.leftOut(), [0, 0]);
});

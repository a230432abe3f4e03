import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SWEPT, sweep } from '../../support/sweep.ts';
import { FAULT_CLASSES } from './faults.ts';
import { challengeEpoch, closeEpoch, drawPlan, openEpoch } from './plan.ts';
import { simulate } from './simulate.ts';

const MINUTE_MS = 60_000;

test('a full seed has a real 40-minute window, and a short seed a compressed one', () => {
	for (const [kind, epochMs, wholeMs] of [
		['full', 30_000, 40 * MINUTE_MS],
		['short', 3_750, 5 * MINUTE_MS],
	] as const) {
		const plan = drawPlan({ seed: 1, nodes: 5, kind, classes: [] });
		assert.equal(plan.epochMs, epochMs);
		assert.equal(openEpoch(plan, 0, 0) - challengeEpoch(plan, 0, 0), 20);
		assert.equal(closeEpoch(plan, 0, 0) - openEpoch(plan, 0, 0), 60);
		assert.equal((closeEpoch(plan, 0, 0) - challengeEpoch(plan, 0, 0)) * plan.epochMs, wholeMs);
		assert.ok(plan.endMs > closeEpoch(plan, plan.miners - 1, 0) * plan.epochMs, 'it ends after the close');
	}
});

test('full seeds with all faults miss no provable partition and violate no invariant', SWEPT, () => {
	for (const seed of sweep(1, [1, 2])) {
		const plan = drawPlan({ seed, nodes: 6, kind: 'full', classes: FAULT_CLASSES });
		const { missed, violations } = simulate(plan).outcome;
		assert.ok(plan.endMs > 40 * MINUTE_MS);
		assert.deepEqual({ missed, violations }, { missed: [], violations: [] }, `seed ${seed}`);
	}
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SWEPT, sweep } from '../../support/sweep.ts';
import { FAULT_CLASSES, type FaultClass } from './faults.ts';
import { drawPlan } from './plan.ts';
import { runWorld } from './simulate.ts';
import { World } from './world.ts';

const CASES: Record<string, readonly FaultClass[]> = {
	'without faults': [],
	'with crashes and lossy mpools': ['crash', 'pool'],
	'under all faults': FAULT_CLASSES,
};

for (const [name, classes] of Object.entries(CASES)) {
	test(`every message of a lender runs, and the proofs land, ${name}`, SWEPT, () => {
		for (const seed of sweep(1, [1, 2, 3, 4])) {
			const world = new World(drawPlan({ seed, nodes: 3, kind: 'short', classes, borrowed: true, recoveries: true }));
			const { missed, violations } = runWorld(world).outcome;
			assert.deepEqual({ missed, violations }, { missed: [], violations: [] }, `seed ${seed}`);
			assert.ok(world.lender.transfers.size > 0, `seed ${seed}`);
		}
	});
}

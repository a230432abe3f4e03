import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SWEPT, sweep } from '../../support/sweep.ts';
import { FAULT_CLASSES, type FaultClass } from './faults.ts';
import { drawPlan } from './plan.ts';
import { World } from './world.ts';

/** The cost of a run grows with the square of the nodes, and the rules are the same at any size. */
const NODES = 5;

function runOf(seed: number, classes: readonly FaultClass[], restless: boolean) {
	const world = new World(drawPlan({ seed, nodes: NODES, kind: 'short', classes }), { trace: true, restless });
	world.run();
	return { trace: world.trace.lines, violations: world.watch.violations };
}

for (const [name, classes] of sweep(2, [
	['none', []] as const,
	['all', FAULT_CLASSES] as const,
	...FAULT_CLASSES.map((one) => [one, [one]] as const),
])) {
	test(`running the rules on an idle tick would change nothing, faults: ${name}`, SWEPT, () => {
		const seed = 40;
		assert.deepEqual(runOf(seed, classes, true), runOf(seed, classes, false));
	});
}

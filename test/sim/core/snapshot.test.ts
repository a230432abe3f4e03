import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeSnapshot, encodeSnapshot } from '../../support/core-snapshot.ts';
import { SWEPT, sweep } from '../../support/sweep.ts';
import { FAULT_CLASSES } from './faults.ts';
import { drawPlan } from './plan.ts';
import { World } from './world.ts';

function planOf(seed: number) {
	return drawPlan({ seed, nodes: 7, kind: 'short', classes: FAULT_CLASSES });
}

function traceOf(seed: number, snapshotPermille = 0): string {
	const world = new World(planOf(seed), { trace: true, snapshotPermille });
	world.run();
	return world.trace.lines.join('\n');
}

test('restoring from snapshots does not change a run', SWEPT, () => {
	for (const seed of sweep(1, [3, 8])) assert.equal(traceOf(seed, 20), traceOf(seed), `seed ${seed}`);
});

test('a run is determined by its seed', () => {
	assert.equal(traceOf(5), traceOf(5));
	assert.notEqual(traceOf(5), traceOf(6));
});

test('a snapshot of a snapshot has the same bytes', () => {
	const world = new World(planOf(4));
	world.begin();
	while (world.heap.run(60_000));
	for (const { state } of world.nodes) {
		if (state === null) continue;
		const bytes = encodeSnapshot(state);
		assert.deepEqual(encodeSnapshot(decodeSnapshot(bytes)), bytes);
	}
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { step } from '../../../src/core/poster.ts';
import { SortedMap } from '../../../src/core/runtime/index.ts';
import { epoch } from '../../../src/domain/ids.ts';
import { limits } from '../../../src/domain/limits.ts';
import { drawPlan } from '../../sim/core/plan.ts';
import { World } from '../../sim/core/world.ts';

test('retiring a partition removes it from the tables of every module', () => {
	const world = new World(drawPlan({ seed: 1, nodes: 2, kind: 'short', classes: [] }));
	world.run();
	const used = new Set<string>();
	for (const { state } of world.nodes) {
		assert.ok(state !== null);
		const ids = [...state.partitions.keys(), ...state.messages.keys()];
		const tables = () =>
			Object.entries(state).flatMap(([name, table]) =>
				table instanceof SortedMap && ids.some((id) => table.has(id)) ? name : [],
			);
		for (const name of tables()) used.add(name);
		step(state, { type: 'head', epoch: epoch(2 * limits.retentionEpochs) }, state.now + 3_600_000);
		step(state, { type: 'tick' }, state.now + 1_000);
		assert.deepEqual(tables(), []);
	}
	assert.deepEqual([...used].sort(), ['claims', 'localReads', 'messages', 'partitions', 'results', 'submissions']);
});

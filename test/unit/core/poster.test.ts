import assert from 'node:assert/strict';
import { test } from 'node:test';
import { step } from '../../../src/core/poster.ts';
import { SortedMap } from '../../../src/core/runtime/index.ts';
import { epoch } from '../../../src/domain/ids.ts';
import { limits } from '../../../src/domain/limits.ts';
import { drawPlan } from '../../sim/core/plan.ts';
import { World } from '../../sim/core/world.ts';
import { ClaimBench, itemOf } from '../../support/claim-bench.ts';
import { published } from '../../support/core.ts';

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

test('a busy node that stops releases its leases at once, because no tick follows', () => {
	const bench = new ClaimBench();
	for (let partition = 0; partition < 64; partition++) bench.announce(itemOf(partition));
	bench.second();
	assert.ok(bench.state.jobs.size > 0);
	// The rules have just run, and a record has just gone out.
	bench.state.decidedAt = bench.state.heartbeat.sentAt = bench.now;
	const [record] = published(bench.give({ type: 'stopping' }), 'rec');
	assert.deepEqual(record?.body.leases, []);
});

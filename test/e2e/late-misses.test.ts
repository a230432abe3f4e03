/** Deadlines that close while the only chain node is down. */
import assert from 'node:assert/strict';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { epochsOf, MeshBench } from '../support/mesh-bench.ts';

test('the only chain node reports the deadlines that it missed while it was stopped', async (t) => {
	const bench = await MeshBench.startWithStandIn(t, [{ id: 1450, deadlines: { 1: [1], 3: [2, 3], 4: [4] } }]);
	const { cluster } = bench;
	// Deadline 1 is missed before the mesh exists.
	await bench.mineTo(epochsOf(1).close + 10);
	const config = bench.chainConfig();
	await bench.createMesh(bench.mesh([{ name: 'op', example: 'chain-submitter', roles: ['chain'], config }]));
	await cluster.startNodes(['op'], []);
	const node = cluster.node('op');
	const stored = async () => text(await node.control.stream('/backup/store'));
	await bench.waitFor('the node follows the miner', async () => (await stored()).includes('history/audit'));
	await node.stop();
	await bench.mineTo(epochsOf(7).close);
	await cluster.startNodes(['op'], []);
	const missed = async () => (await node.get('/alerts')).incidents.filter(({ code }) => code === 'deadline-missed');
	await bench.waitFor('both incidents', async () => (await missed()).length >= 2);
	assert.deepEqual(
		(await missed()).map(({ deadline }) => deadline).sort((a, b) => a - b),
		[3, 4],
	);
	assert.partialDeepStrictEqual(await node.get('/history'), {
		totals: { missed: 2 },
		rows: [3, 4].map((deadline) => ({ deadline, close: epochsOf(deadline).close, outcome: 'missed' })),
	});
	bench.finish();
});

/** Deadlines that close while the only chain node is down. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { epochsOf, incidentsOf, TIMING } from '../../../../sim/whole/steps/deadline-steps.ts';
import { World } from '../../../../sim/whole/world.ts';

test('the only chain node reports the deadlines that it missed while it was stopped', async () => {
	using world = await World.create({
		...TIMING,
		machines: [{ name: 'op', roles: ['chain'] }],
		miners: [{ id: 1450, deadlines: { 1: [1], 3: [2, 3], 4: [4] } }],
	});
	const node = world.machine('op');
	const mineTo = (height: number) => world.chain.call('Devnet.Mine', height - world.chain.height, 0);
	// Deadline 1 is missed before the mesh exists.
	await mineTo(epochsOf(1).close + 10);
	await node.start();
	await world.until('the node follows the miner', async () => !(await node.store.entries('history/audit').next()).done);
	await node.stop();
	await mineTo(epochsOf(7).close);
	await node.start();
	const missed = () => incidentsOf(node, 'deadline-missed');
	await world.until('both incidents', async () => (await missed()).length >= 2);
	assert.deepEqual(
		(await missed()).map(({ deadline }) => deadline).sort((a, b) => a - b),
		[3, 4],
	);
	assert.partialDeepStrictEqual(await node.get('/history'), {
		totals: { missed: 2 },
		rows: [3, 4].map((deadline) => ({ deadline, close: epochsOf(deadline).close, outcome: 'missed' })),
	});
});

/** What the operator is told to do follows the state of now. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { epochsOf, incidentsOf } from '../../../../sim/whole/steps/deadline-steps.ts';
import { CHAIN, complete, inject, PROVER, startHealthy, storage } from '../../../../sim/whole/steps/monitored.ts';
import { run } from '../../../../sim/whole/steps/operator-steps.ts';
import { LONG } from '../../../../support/sweep.ts';

test('the mode says which step the mesh cannot do and why, without advice to borrow a key', LONG, async () => {
	using world = await startHealthy([storage('disks'), CHAIN, PROVER]);
	const says = (pattern) =>
		world.until(`${pattern}`, async () => pattern.test((await world.machine('disks').cli('mode')).stdout), 20);
	await run(world.machine('prover'), 'stop --drain');
	await says(/but the mesh cannot prove now\. A member was drained: prover\.$/m);
	await world.machine('prover').start();
	await says(/active\. The mesh sends every proof/);
	const repair = await inject(world, 'full-node-killed lotus-1');
	await says(/cannot send now\. No submitter works\. A member has no working full node: chain\.$/m);
	await repair();
	await run(world.machine('chain'), 'stop --drain');
	await says(/cannot send now\. No submitter works\. A member was drained: chain\.$/m);
});

test('faulty sectors get the fix of each disk, and none once their files are back', LONG, async () => {
	// Deadline 1 has the higher sector numbers, and the next cutoff for a recovery.
	const disks = { '/first': { 1000: [3] }, '/second': { 1000: [1] }, '/rest': { 1000: [2, 4] } };
	const miners = [{ id: 1000, deadlines: { 1: [3, 4], 2: [1, 2] } }];
	using world = await startHealthy([{ ...complete('node'), disks, config: { recovery: { enabled: false } } }], {
		miners,
	});
	const node = world.machine('node');
	const repairs = [await inject(world, 'disk-emptied /first'), await inject(world, 'disk-emptied /second')];
	await world.warpTo(epochsOf(1).challenge - 2);
	await world.runTo(epochsOf(2).close);
	const faulty = async () => (await incidentsOf(node, 'sectors-faulty'))[0];
	assert.match((await faulty()).fix, /s-t01000-3 to \/first.*s-t01000-1 to \/second/);

	for (const repair of repairs) await repair();
	await world.until('the advice', async () =>
		/^No file needs a repair.*poster-node recover/.test((await faulty())?.fix),
	);
	assert.match((await node.cli('status')).stdout, /left to declare a recovery/);
});

test('the skip of an unknown program puts only its own miner at risk', LONG, async () => {
	const miners = [1000, 1001].map((id, index) => ({
		id,
		mode: 'shadow',
		deadlines: { [1 + 10 * index]: [1, 2, 3, 4] },
	}));
	using world = await startHealthy([complete('node', [1000, 1001])], { caller: 'lotus', miners });
	await inject(world, 'caller-skips-sectors f01000');
	await world.warpTo(epochsOf(1).challenge - 2);
	const alarms = () => incidentsOf(world.machine('node'), 'sectors-at-risk');
	await world.until('the alarm', async () => (await alarms()).length > 0);
	await world.epochs(5);
	assert.deepEqual(
		(await alarms()).map(({ miners }) => miners),
		[['f01000']],
	);
	assert.deepEqual(
		(await world.verdicts()).map(({ state }) => state),
		['at-risk', 'safe'],
	);
});

/** A restart must neither hide a known fault, nor page for one that the checks have not found again. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incidentsOf } from '../../../sim/whole/steps/deadline-steps.ts';
import {
	CHAIN,
	complete,
	expectNext,
	expectNone,
	inject,
	PROVER,
	startHealthy,
	storage,
} from '../../../sim/whole/steps/monitored.ts';

const UNCHECKED = /^Not checked since this node's restart/;

for (const [fault, code] of [
	['disk-emptied /disks/1000', 'sectors-at-risk'],
	['prover-killed prover', 'member-down'],
]) {
	test(`the alarm of ${fault} stays listed through a restart, and pages once`, async () => {
		using world = await startHealthy([CHAIN, storage('disks'), PROVER]);
		const chain = world.machine('chain');
		await inject(world, fault);
		await world.until('the page', () => world.notifications.length > 0);
		await expectNext(world, `critical ${code}`);
		const [{ id, fix, sinceWallMs }] = await incidentsOf(chain, code);

		await chain.restart();
		await world.epochs(1);
		assert.match((await incidentsOf(chain, code))[0]?.detail ?? 'no alarm', UNCHECKED);
		await world.until('the check finds it again', async () => {
			const [alarm, ...others] = await incidentsOf(chain, code);
			assert.deepEqual([alarm?.id, alarm?.severity, alarm?.fix, others], [id, 'critical', fix, []]);
			assert.equal(alarm.sinceWallMs, sinceWallMs);
			assert.notEqual((await chain.get('/verdicts')).verdicts[0].state, 'safe');
			return !UNCHECKED.test(alarm.detail);
		});
		await world.epochs(10);
		const sent = world.notifications.filter((one) => one.code === code || one.severity === 'critical');
		assert.equal(sent.length, 1);
	});
}

test('a fault that is repaired during the restart is listed as unchecked, and never sent', async () => {
	using world = await startHealthy([complete('node')]);
	const node = world.machine('node');
	const alarm = async () => (await incidentsOf(node, 'sectors-at-risk'))[0];
	const repair = await inject(world, 'disk-emptied /node/1000');
	await world.until('the alarm', alarm);
	await node.stop();
	await repair();
	await node.start();
	// A second restart must not lose it either.
	await node.restart();

	const { detail, epochsLeft } = await world.until('the alarm', alarm, 1);
	assert.match(detail, UNCHECKED);
	assert.equal(epochsLeft, undefined);
	const [{ state, reason }] = await world.verdicts();
	assert.equal(state, 'unknown');
	assert.match(reason, /Before the restart, this was open: Sectors cannot be proven: f01000 node:/);

	await world.until('the miner is safe', async () => (await world.verdicts())[0].state === 'safe');
	assert.equal(await alarm(), undefined);
	await expectNone(world, 10);
});

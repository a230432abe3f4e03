/** The network moves to a version that no release knows. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { epochsOf } from '../../../../sim/whole/steps/deadline-steps.ts';
import { World } from '../../../../sim/whole/world.ts';

const MINER = 1100;

/** The upgrade comes in deadline 1, after its proof has landed. */
async function upgraded(answers: object = {}): Promise<World> {
	const roles = ['chain', 'storage', 'prover', 'submitter'];
	const world = await World.start({
		epochMs: 6_000,
		startEpoch: epochsOf(1).open + 10,
		machines: [{ name: 'first', roles, slots: 1, disks: { '/disk': { [MINER]: [0, 1] } }, receivers: ['ops'] }],
		miners: [{ id: MINER, deadlines: { 1: [0], 2: [1] } }],
	});
	await world.until('the first proof lands', () => world.chain.hasLanded(MINER, 1), 20);
	world.chain.fullNodes[0].answers = { StateNetworkVersion: { result: 99 }, ...answers };
	await world.runTo(epochsOf(2).open);
	return world;
}

test('a new version alone raises no alarm, and the next proof lands', async () => {
	using world = await upgraded();
	assert.deepEqual(await world.troubles(), []);
	await world.until('a proof lands under the new version', () => world.chain.hasLanded(MINER, 2), 40);
	assert.deepEqual(world.notifications, []);
});

test('an upgrade after which the miner state cannot be read sends a page', async () => {
	using world = await upgraded({ StateMinerProvingDeadline: { result: { Changed: true } } });
	await world.epochs(30);
	assert.ok(world.notifications.some(({ status, severity }) => status === 'firing' && severity === 'critical'));
	assert.match(world.notifications.map(({ text }) => text).join(), /StateMinerProvingDeadline.*CurrentEpoch/);
});

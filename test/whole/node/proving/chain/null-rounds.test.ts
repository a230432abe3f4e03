/** A deadline's last epoch is a null round, so the next tipset shows a state in which cron has not closed it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { epochsOf } from '../../../../sim/whole/steps/deadline-steps.ts';
import { json } from '../../../../sim/whole/steps/operator-steps.ts';
import { World } from '../../../../sim/whole/world.ts';

const MINER = 1100;
const { close } = epochsOf(1);

async function afterNullRounds(count: number, held: readonly number[]): Promise<World> {
	const roles = ['chain', 'storage', 'prover', 'submitter'];
	const world = await World.start({
		epochMs: 10_000,
		startEpoch: close - 15,
		machines: [{ name: 'first', roles, disks: { '/disk': { [MINER]: held } } }],
		miners: [{ id: MINER, deadlines: { 1: [0], 2: [1] } }],
	});
	await world.runTo(close - 2);
	await world.chain.call('Devnet.NullRounds', count);
	await world.runTo(close - 1 + count);
	await world.epochs(0.8);
	return world;
}

const deadlinesOf = async (world: World) => (await json(world.machine('first'), 'deadlines')).miners[0].deadlines;

test("the next deadlines keep their time, and today's proof does not count for tomorrow", async () => {
	using world = await afterNullRounds(1, [0, 1]);
	assert.deepEqual(world.chain.faults(MINER), []);
	const deadlines = await deadlinesOf(world);
	assert.equal(deadlines[2].open, epochsOf(2).open);
	assert.deepEqual([deadlines[1].open, deadlines[1].provenPartitions], [epochsOf(49).open, 0]);
});

test('the faults of a missed deadline show with the first tipset that has them', async () => {
	using world = await afterNullRounds(3, [1]);
	await world.epochs(1);
	assert.equal((await deadlinesOf(world))[1].faulty, 1);
});

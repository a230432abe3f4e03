/** The playbook restarts only our process, and asks `/maintenance` about that. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { epochsOf } from '../../../../../sim/whole/steps/deadline-steps.ts';
import { complete, SECTORS, startHealthy } from '../../../../../sim/whole/steps/monitored.ts';
import { run } from '../../../../../sim/whole/steps/operator-steps.ts';
import { LONG } from '../../../../../support/sweep.ts';

const EPOCH_MS = 4_000;
const { open, close } = epochsOf(2);

test('a storage node beside Curio can restart while Curio reads its disk', LONG, async () => {
	using world = await startHealthy(
		[
			{ ...complete('one'), hasRecord: true, fullNodes: [-1], disks: { '/a': { 1000: [1, 3] } } },
			{ name: 'two', roles: ['storage'], disks: { '/b': { 1000: [2, 4] } } },
		],
		{
			miners: [{ id: 1000, mode: 'standby', deadlines: { 2: SECTORS } }],
			caller: 'curio',
			softwareMachines: [
				{ name: 'one', stores: ['/a'], proves: 'window' },
				{ name: 'two', stores: ['/b'], proves: 'window' },
			],
			epochMs: EPOCH_MS,
			startEpoch: open - 40,
		},
	);
	const [one, two] = world.machines;
	const intervalOf = async (flag: string) => (await one.get(`/maintenance?node=two&minutes=3&${flag}`)).interval;
	assert.ok((await intervalOf('onlyNode')).startInMs > 0, 'its disk is needed at the opening');
	const { startInMs, startWallMs, endWallMs, endedBy } = await intervalOf('restart');
	assert.deepEqual([startInMs, endedBy.miner], [0, 'f01000']);

	const end = world.chain.height + (endWallMs - startWallMs) / EPOCH_MS;
	await two.stop();
	await world.runTo(end);
	await two.start();
	await world.runTo(close + 1);
	assert.deepEqual(world.chain.faults(1000), []);

	await run(one, 'mode shadow --miner f01000');
	await world.until('no deadline needs the node', async () => (await intervalOf('restart')).endedBy === null, 5);
});

/** The full node of the miner software answers and syncs, but cannot do all that this software needs of it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { complete, expectNext, expectNone, layoutOf, SECTORS } from '../../../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../../../sim/whole/world.ts';

/** The mesh uses the same full node as lotus-miner. */
async function start(mode = 'shadow'): Promise<World> {
	const miners = [{ id: 1000, mode, deadlines: { 20: SECTORS } }];
	const world = await World.create(
		layoutOf([{ ...complete('one'), hasRecord: true }], { miners, caller: 'lotus', epochMs: 4_000 }),
	);
	const node = world.machine('one');
	node.editConfig((config) => Object.assign(config.miner_software[0], { full_nodes: [world.chain.fullNodes[0].url] }));
	await node.start();
	await world.untilHealthy();
	return world;
}

test('a daemon that cannot reach drand pages for the blocks, and one that lacks the method does not', async () => {
	using world = await start();
	const [host] = world.chain.fullNodes;
	host.answers = { StateGetBeaconEntry: { error: { code: -32601, message: 'method not found' } } };
	await expectNone(world, 16);
	host.answers = { StateGetBeaconEntry: { error: { code: 1, message: 'drand failed Get request: no valid clients' } } };
	assert.match((await expectNext(world, 'critical miner-software-down')).text, /mines no blocks.*drand/s);
	assert.match((await world.machine('one').cli('doctor')).stdout, /cannot\s+reach\s+drand/);
	host.answers = {};
	await expectNext(world, 'resolved miner-software-down');
});

test('a daemon that has lost the keys pages, and the miner is at risk until they are back', async () => {
	using world = await start();
	const [host] = world.chain.fullNodes;
	host.answers = { WalletHas: { result: false } };
	assert.match((await expectNext(world, 'critical sender-refused')).text, /Import the miner's keys.*cannot sign/s);
	assert.equal((await world.verdicts())[0].state, 'at-risk');
	host.answers = {};
	await expectNext(world, 'resolved sender-refused');
	await world.untilHealthy();
});

for (const mode of ['standby', 'active'])
	test(`in ${mode} mode, a daemon that has lost the keys pages for the blocks, and the miner stays safe`, async () => {
		using world = await start(mode);
		const [host] = world.chain.fullNodes;
		host.answers = { WalletHas: { result: false } };
		const { text } = await expectNext(world, 'critical sender-refused');
		assert.match(text, /mines no blocks.*Import the miner's keys/s);
		assert.equal((await world.verdicts())[0].state, 'safe');
		host.answers = {};
		await expectNext(world, 'resolved sender-refused');
	});

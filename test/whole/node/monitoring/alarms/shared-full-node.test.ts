import assert from 'node:assert/strict';
import { test } from 'node:test';
import { headlines, pages, START } from '../../../../sim/whole/steps/old-trouble.ts';
import { World } from '../../../../sim/whole/world.ts';

test('a full node that two members share with the miner software pages once', async () => {
	const follower = { fullNodes: [-1], receivers: ['ops'] };
	using world = await World.start({
		machines: [
			{ ...follower, name: 'main', roles: ['chain', 'storage'], disks: { '/disk': { 1000: [0] } }, hasRecord: true },
			{ ...follower, name: 'other', roles: ['chain'] },
		],
		miners: [{ id: 1000, mode: 'watch', deadlines: { 1: [0] } }],
		caller: 'lotus',
		startEpoch: START + 30,
		epochMs: 6_000,
	});
	await world.untilHealthy();
	world.chain.fullNodes.at(-1).kill();
	await world.epochs(15);
	assert.equal(pages(world).length, 1, headlines(pages(world)).join('\n'));
	assert.match(pages(world)[0].text, /lotus-miner cannot use its full node/);
});

/** A node whose first full node answers but is wrong. Its fallback is healthy. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ROLES } from '../../../../../src/domain/roster.ts';
import { FullNodeHost, SimChain } from '../../../../sim/whole/chain.ts';
import { Web } from '../../../../sim/whole/fakes/web.ts';
import { range } from '../../../../sim/whole/layout.ts';
import {
	assertPaidOnce,
	epochsOf,
	pushPost,
	TIMING,
	untilLanded,
	wasRaised,
} from '../../../../sim/whole/steps/deadline-steps.ts';
import { isLogged } from '../../../../sim/whole/steps/operator-steps.ts';
import { World } from '../../../../sim/whole/world.ts';

const MINER = 1000;
const { open } = epochsOf(1);
const LAYOUT = {
	...TIMING,
	machines: [
		{ name: 'one', roles: ROLES, disks: { '/disk': { [MINER]: range(4) } }, fullNodes: [0, 1], hasKeyFiles: true },
	],
	miners: [{ id: MINER, deadlines: { 1: range(4) }, partitionSectors: 2 }],
};

test('a deadline lands although the first full node does not broadcast its messages', async () => {
	using world = await World.create({ ...LAYOUT, startEpoch: open + 5 });
	await world.chain.call('Devnet.Freeze', true, 0);
	await world.machine('one').start();
	await world.until('the first full node is used', () => world.chain.parts.node.poolOf(0).size > 0, 20);
	await untilLanded(world, [MINER], 1);
	await assertPaidOnce(world, 1, 2);
});

test('a message from before the start that is stuck on the first full node reaches the fallback', async () => {
	using world = await World.create({ ...LAYOUT, startEpoch: open + 5 });
	const { chain } = world;
	const node = world.machine('one');
	// The test sends its own calls to the last full node.
	const { index, url } = chain.fullNodes.at(-1);
	node.editConfig((config) => Object.assign(config.chain, { url }));
	await chain.call('Devnet.Freeze', true, index);
	const cid = await pushPost(world, MINER, 1, chain.senderOf(MINER));
	const lookUp = () => chain.call('Filecoin.StateSearchMsg', null, cid, -1, false);
	await world.epochs(3);
	assert.equal(await lookUp(), null);
	await node.start();
	assert.equal((await world.until('it lands', lookUp, 10)).Receipt.ExitCode, 0);
});

test('a deadline lands although the first full node moves to a fork of equal height and half the weight', async () => {
	using world = await World.create({ ...LAYOUT, startEpoch: open - 30 });
	const { chain, time } = world;
	const node = world.machine('one');
	const fork = new SimChain(world.layout, time, new Web(), world.logOf('fork'));
	const host = new FullNodeHost(fork, fork.parts.servers[0], chain.fullNodes.length, time, world.web);
	host.start();
	const token_file = join(world.folder, 'fork-token');
	writeFileSync(token_file, await fork.newToken('write'), { mode: 0o600 });
	node.editConfig((config) => Object.assign(config.chain, { url: host.url, token_file }));
	// Every second epoch of the fork is a null round.
	host.clock.every(2 * world.layout.epochMs, () => fork.parts.node.mine(1));
	await node.start();
	await world.until('the alarm is raised', () => wasRaised(world, 'full-nodes-disagree'), 26);
	await untilLanded(world, [MINER], 1);
	await assertPaidOnce(world, 1, 2);
});

test('the outage of the only full node is logged when it begins and ends, and not in between', async () => {
	const machines = [{ ...LAYOUT.machines[0], fullNodes: [0] }];
	using world = await World.start({ ...LAYOUT, machines, startEpoch: open - 15 });
	const warnings = () => world.logs.filter(({ level }) => level === 'warn').map(({ message }) => message);
	await world.epochs(2);
	const [fullNode] = world.chain.fullNodes;
	fullNode.kill();
	await world.epochs(3);
	const first = warnings();
	assert.ok(first.includes('cannot follow the chain'));
	await world.epochs(25);
	assert.deepEqual(warnings(), first);
	fullNode.start();
	await world.until('the end is logged', () => isLogged(world, 'resolved: cannot follow the chain'), 3);
});

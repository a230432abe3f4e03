/** A full node whose head moves, but is not that of the network. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ROLES } from '../../../../../../src/domain/roster.ts';
import { range } from '../../../../../sim/whole/layout.ts';
import { statesOf } from '../../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../../sim/whole/world.ts';
import { LONG } from '../../../../../support/sweep.ts';

const MINER = 1000;
const START = 2880;
const MACHINE = { name: 'one', roles: ROLES, disks: { '/disk': { [MINER]: range(2) } }, receivers: ['ops'] };
const LAYOUT = {
	machines: [MACHINE],
	miners: [{ id: MINER, deadlines: { 9: range(2) } }],
	startEpoch: START,
	epochMs: 6_000,
};

const sent = ({ notifications }) => notifications.map(({ status, severity, code }) => `${status} ${severity} ${code}`);

test('a fork with 15 blocks in 70 epochs is not safe, and pages once', LONG, async () => {
	const blocks = [3, 9, 10, 17, 21, 24, 30, 37, 38, 45, 49, 54, 58, 64, 69];
	const nullRounds = range(70).flatMap((epoch) => (blocks.includes(epoch) ? [] : START + 20 + epoch));
	using world = await World.start({ ...LAYOUT, nullRounds });
	await world.untilHealthy();
	await world.runTo(START + 20 + 37);
	while (world.chain.height < START + 90) {
		assert.deepEqual(await statesOf(world), ['at-risk']);
		await world.epochs(2);
	}
	assert.deepEqual(sent(world), ['firing critical chain-stalled']);
	assert.match(world.notifications[0].text, /mostly empty/);
	await world.until('the miner is safe', async () => (await statesOf(world)).join() === 'safe', 20);
});

test("lotus-miner's daemon that stays behind warns of lost blocks, and a short lag does not", LONG, async () => {
	const miners = [{ ...LAYOUT.miners[0], mode: 'watch' }];
	const machines = [{ ...MACHINE, roles: ['chain', 'storage'], hasRecord: true }];
	using world = await World.start({ ...LAYOUT, machines, miners, caller: 'lotus' });
	await world.untilHealthy();
	await world.runTo(START + 10);
	const { chain } = world;
	let lag = 7;
	chain.fullNodes.at(-1).around = async (method, serve) => {
		if (method !== 'ChainHead') return serve();
		const result = await chain.call('Filecoin.ChainGetTipSetByHeight', chain.height - lag, []);
		return { status: 200, body: JSON.stringify({ id: 1, result }) };
	};
	await world.epochs(8);
	lag = 1;
	await world.epochs(2);
	lag = 2;
	await world.epochs(18);
	assert.deepEqual(sent(world), []);

	lag = 7;
	await world.epochs(22);
	assert.deepEqual(sent(world), ['firing warning miner-software-down']);
	assert.match(world.notifications[0].text, /[67] epochs behind another one, so the blocks that .* are lost/);
	assert.match((await world.machine('one').cli('doctor')).stdout, /[67] epochs behind/);
	lag = 0;
	await world.until('the warning ends', () => world.notifications[1]?.status === 'resolved', 20);
});

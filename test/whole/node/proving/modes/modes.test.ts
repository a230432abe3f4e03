/** One node runs beside another system, which the test plays. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { ROLES } from '../../../../../src/domain/roster.ts';
import {
	claimsOf,
	epochsOf,
	metricOf,
	pendingMessages,
	pushPost,
	TIMING,
	untilProven,
} from '../../../../sim/whole/steps/deadline-steps.ts';
import { World } from '../../../../sim/whole/world.ts';
import { MemoryStore } from '../../../../support/fakes/memory-store.ts';

const { close } = epochsOf(1);

test('a miner goes from shadow to standby mode', async (t) => {
	using world = await World.start({
		...TIMING,
		machines: [{ name: 'one', roles: ROLES, disks: { '/disk': { 1100: [0, 1, 2], 1101: [0, 1] } } }],
		miners: [
			{ id: 1100, deadlines: { 1: [0, 1, 2] }, partitionSectors: 2 },
			{ id: 1101, deadlines: { 1: [0, 1] }, mode: 'shadow' },
		],
	});
	const node = world.machine('one');
	const reasonsAre = (...reasons) => {
		const read = async () => (await claimsOf(node)).map((row) => row.submission.reason).join();
		return world.until(reasons.join(), async () => (await read()) === reasons.join(), 10);
	};

	await t.test('shadow mode survives the loss of the store, proves and sends nothing', async () => {
		assert.match((await node.cli('mode', 'f01100', 'shadow')).stdout, /f01100: shadow.*\nApplied on 1 of 1/);
		await world.until('the mode is saved', () => readFileSync(node.home.paths.settings).includes('f01100'));
		node.kill();
		node.store = new MemoryStore();
		await node.start();
		await untilProven(world, node, 1, 3);
		await world.skipTo(close - 28);
		await reasonsAre('shadow', 'shadow', 'shadow');
		assert.deepEqual(await pendingMessages(world), []);
	});
	await t.test('a miner without a sender raises no alarm and cannot become active', async () => {
		assert.deepEqual((await node.get('/status')).alarms, []);
		assert.match((await node.cli('mode', 'all', 'active')).stderr, /needs a sender, and f01101 has none/);
		assert.match((await node.cli('mode', 'f01100')).stdout, /^f01100: shadow/);
		assert.match((await node.cli('recover', '--miner', 'f01101')).stderr, /in shadow mode/);
	});
	await t.test('one command sets the mode of several miners', async () => {
		const { miners } = JSON.parse((await node.cli('mode', 'f01100,', '1101', 'watch', '--json')).stdout);
		assert.deepEqual(
			miners.map(({ mode }) => mode),
			['watch', 'watch'],
		);
		assert.match((await node.cli('mode')).stdout, /^f01100, f01101: watch/);
		await node.cli('mode', '--miner', 'all', 'shadow');
		await reasonsAre('shadow', 'shadow', 'shadow');
	});
	await t.test('standby mode sends only the partition that the other system has not sent', async () => {
		await world.skipTo(close - 25);
		// The other system's message stays pending while the chain is paused.
		await world.chain.call('Devnet.Pause');
		await pushPost(world, 1100, 1);
		await node.cli('mode', 'f01100', 'standby', '--before-close', '25');
		await reasonsAre('pending-elsewhere', 'in-pool', 'shadow');
		await world.chain.call('Devnet.Resume');
		await reasonsAre('posted', 'confirmed', 'shadow');
		assert.equal(await metricOf(node, 'poster_decisions_total', /decision="sign"/), 1);
	});
	await t.test('adding a sender reports the mode that results', async () => {
		const { stdout } = await node.cli('roster', 'miner', 'sender', 'f01101', world.chain.senderOf(1101));
		assert.match(stdout, /f01101: shadow/);
	});
	await t.test("the history has the lead over the other system's proof", async () => {
		await world.skipTo(close);
		const hasLead = ({ outcome, leadMs }) => outcome === 'posted' && leadMs !== null;
		await world.until('a lead', async () => (await node.get('/history')).rows.some(hasLead));
	});
});

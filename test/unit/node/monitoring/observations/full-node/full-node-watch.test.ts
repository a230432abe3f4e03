import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FullNodeWatch } from '../../../../../../src/node/monitoring/observations/full-node/full-node-watch.ts';
import { ManualClock } from '../../../../../support/manual-clock.ts';

const EPOCH_MS = 30_000;
const deadlines = [{ index: 2, close: 180, provenPartitions: 0, duePartitions: 1, live: 4, faulty: 0, recovering: 0 }];
const summaryOf = (miner) => ({ miner, sectorSize: 2048, deadlines });

function setup({ meshEpoch = -1, isPublic = false, miners = ['f01000'] } = {}) {
	const clock = new ManualClock();
	const chain = { height: 0, parent: -1, version: 28, networkVersion: async () => chain.version };
	const head = () => ({
		height: chain.height,
		key: [chain.height],
		parents: [chain.parent],
		timestamp: (chain.height * EPOCH_MS) / 1000,
	});
	const options = { name: () => 'chain', head, meshEpoch: () => meshEpoch, epochMs: () => EPOCH_MS, isPublic };
	const watch = new FullNodeWatch({ clock }, options);
	/** Returns the alarms of the last epoch. */
	const pass = async (epochs: number, headsPerEpoch = 1) => {
		let alarms = [];
		for (let epoch = 0; epoch < epochs; epoch++) {
			if (headsPerEpoch > 0) chain.parent = chain.height + headsPerEpoch - 1;
			chain.height += headsPerEpoch;
			clock.advance(EPOCH_MS);
			await watch.readVersion(chain);
			alarms = watch.alarms(miners.map(summaryOf));
		}
		return alarms;
	};
	/** Mines a tipset after each number of null rounds. Returns one letter per epoch: `!` for an alarm, `.` for none. */
	const mine = async (nullRounds: readonly number[], { takesTime = true } = {}) => {
		let marks = '';
		for (const nulls of nullRounds) {
			for (let i = 0; i < nulls && takesTime; i++) marks += (await pass(1, 0)).length > 0 ? '!' : '.';
			[chain.parent, chain.height] = [chain.height, chain.height + nulls + 1];
			marks += (await pass(1, 0)).length > 0 ? '!' : '.';
		}
		return marks;
	};
	return { clock, chain, watch, pass, mine };
}

test('a head that does not move is stalled after 10 epochs, until it moves', async () => {
	const { pass } = setup();
	await pass(2);
	assert.deepEqual(await pass(9, 0), []);
	assert.partialDeepStrictEqual(await pass(1, 0), [
		{ code: 'chain-stalled', facts: { node: 'chain', deadline: 2, epochsLeft: 168 } },
	]);
	assert.deepEqual(await pass(1), []);
});

test('a head that moves is stalled if it lags the other chain nodes or, on a public network, the clock', async () => {
	const lagging = setup({ meshEpoch: 120 });
	const syncing = setup({ isPublic: true });
	syncing.clock.advance(3_600_000);
	for (const { pass } of [lagging, syncing]) {
		assert.partialDeepStrictEqual(await pass(1), [{ code: 'chain-stalled' }]);
		assert.deepEqual(await pass(1, 120), []);
	}
});

test('a stall at the first tipset of a network version is reported as an upgrade', async () => {
	const { chain, pass } = setup();
	chain.version = 27;
	await pass(2);
	chain.version = 28;
	await pass(1);
	assert.match((await pass(12, 0))[0].facts.reason, /paused at the network upgrade to version 28/);
	await pass(20);
	assert.match((await pass(12, 0))[0].facts.reason, /is stalled or syncing/);
});

test("a stall that concerns several miners carries no single miner's figures", async () => {
	const [{ facts }] = await setup({ meshEpoch: 120, miners: ['f01000', 'f01001'] }).pass(1, 100);
	assert.deepEqual(
		[facts.miner, facts.deadline, facts.powerBytes, facts.epochsLeft],
		[undefined, undefined, undefined, 60],
	);
	assert.doesNotMatch(facts.reason, /f0100/);
});

const repeated = (times, ...nullRounds) => Array.from({ length: times }, () => nullRounds).flat();

test('a chain of mostly empty epochs raises one alarm, which ends ten full epochs later', async () => {
	for (const fork of [repeated(15, 4), repeated(5, 12, 0, 3), repeated(5, 2, 0, 0, 9, 5), repeated(6, 20)]) {
		const { mine, pass } = setup();
		await mine([0, 0]);
		assert.match(await mine(fork), /^\.{1,40}!{30,}$/, String(fork));
		assert.match((await pass(1, 0))[0].facts.reason, /mostly empty/);
		assert.equal(await mine(repeated(10, 0)), '!!!!!!!!!.');
	}
});

test('a node that starts on a sparse public chain knows that at once', async () => {
	for (const [apart, isPublic, isHealthy] of [
		[1, true, true],
		[2, true, true],
		[3, true, false],
		[3, false, true],
	]) {
		const { clock, chain, watch } = setup({ isPublic });
		chain.height = 200;
		clock.advance(300 * EPOCH_MS);
		await watch.lookBack({ tipSetByHeight: () => assert.fail('it waits for the sync') });
		chain.height = 300;
		await watch.lookBack({ tipSetByHeight: async (height) => ({ height: height - (height % apart) }) });
		assert.equal(watch.isHealthy, isHealthy, `a tipset in every ${apart} epochs`);
		await watch.lookBack({ tipSetByHeight: () => assert.fail('it reads them only once') });
	}
});

test('the score of a sparse chain is 15', async () => {
	assert.doesNotMatch(await setup().mine([0, ...repeated(14, 2)]), /!/);
	assert.match(await setup().mine([0, ...repeated(15, 2)]), /^\.+!$/);
});

test('ordinary null rounds, skipped epochs and missed heads raise nothing', async () => {
	assert.doesNotMatch(await setup().mine(repeated(20, 0, 1, 0, 0, 3, 0, 0, 0, 0, 9, ...repeated(9, 0))), /!/);
	assert.doesNotMatch(await setup().mine(repeated(20, 500), { takesTime: false }), /!/);
	const { pass } = setup();
	for (let i = 0; i < 20; i++) assert.deepEqual([await pass(4, 0), await pass(1, 5)], [[], []]);
});

test('the alarm of a halted network ends four epochs after its next tipset', async () => {
	const { mine } = setup();
	await mine([0, 0, 200]);
	assert.equal(await mine([0, 0, 0, 0, 1, 0, 2, 0]), '!!!........');
});

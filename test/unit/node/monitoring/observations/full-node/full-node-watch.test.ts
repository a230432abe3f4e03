import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FullNodeWatch } from '../../../../../../src/node/monitoring/observations/full-node/full-node-watch.ts';
import { ManualClock } from '../../../../../support/manual-clock.ts';

const EPOCH_MS = 30_000;
const deadlines = [{ index: 2, close: 180, provenPartitions: 0, duePartitions: 1, live: 4, faulty: 0, recovering: 0 }];
const summaryOf = (miner) => ({ miner, sectorSize: 2048, deadlines });

function setup({ meshEpoch = -1, isPublic = false, miners = ['f01000'] } = {}) {
	const clock = new ManualClock();
	const chain = { height: 0, version: 28, networkVersion: async () => chain.version };
	const head = () => ({ height: chain.height, timestamp: (chain.height * EPOCH_MS) / 1000 });
	const options = { name: () => 'chain', head, meshEpoch: () => meshEpoch, epochMs: () => EPOCH_MS, isPublic };
	const watch = new FullNodeWatch({ clock }, options);
	/** Returns the alarms of the last epoch. */
	const pass = async (epochs: number, headsPerEpoch = 1) => {
		let alarms = [];
		for (let epoch = 0; epoch < epochs; epoch++) {
			chain.height += headsPerEpoch;
			clock.advance(EPOCH_MS);
			await watch.readVersion(chain);
			alarms = watch.alarms(miners.map(summaryOf));
		}
		return alarms;
	};
	return { clock, chain, pass };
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

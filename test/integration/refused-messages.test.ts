/** Messages that the miner actor refuses, with real cores and chain clients on the embedded chain. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { decodeMinerCall } from '../../src/codec/chain/miner-params.ts';
import { recoveryItem } from '../../src/codec/mesh/recovery.ts';
import { Bitfield } from '../../src/domain/bitfield.ts';
import { rpcError } from '../../src/io/chain/rpc/errors.ts';
import { incidentsOf } from '../../src/node/monitoring/alarms/describe.ts';
import { MINER } from '../support/core.ts';
import { CLOSE, FAULTY, OPEN, SubmitWorld } from '../support/submit-world.ts';

/** Makes the full node answer estimates for one partition with an error that a real Lotus gave. */
function refuse(world, partition, recording) {
	const { response } = JSON.parse(
		readFileSync(new URL(`../vectors/lotus-rpc/${recording}.json`, import.meta.url), 'utf8'),
	);
	const { chain } = world.chain;
	const estimate = chain.estimateGas.bind(chain);
	chain.estimateGas = async (message, ...rest) => {
		const call = decodeMinerCall(message.method, message.params);
		const isRefused = (call.declarations ?? [call.params]).some((part) => part.partition === partition);
		if (isRefused) throw rpcError('GasEstimateMessageGas', response.error);
		return estimate(message, ...rest);
	};
}

function incidents(world) {
	const alarms = world.nodes[0].core.state.alarms.values().map(({ alarm }) => alarm);
	return incidentsOf(alarms, 's0', String, 0).map(({ code, subject, detail }) => [code, subject, detail]);
}

const minerOf = (world) => world.chain.devnet.node.chain.head.after.miners.get(MINER);

test("a refused proof raises an alarm with the actor's reason, and the other partitions land", async (t) => {
	const world = await SubmitWorld.start(t, { partitions: 3 });
	refuse(world, 0, '228-GasEstimateMessageGas-err-SubmitWindowedPoSt-ticket');
	await world.prove();
	await world.reach(OPEN + 8);
	assert.deepEqual([...minerOf(world).deadlines[0].posted], [1, 2]);
	const reason = 'The miner actor refuses the message with exit code 16: post commit randomness mismatched';
	assert.deepEqual(incidents(world), [['submission-refused', 'f01000 deadline 0', `partition 0: ${reason}`]]);
});

test('a refused partition of a recovery is named in an alarm, and the other partitions are declared', async (t) => {
	const world = await SubmitWorld.start(t, { faulty: 10 });
	await world.prove();
	await world.reach(OPEN + 8);
	refuse(world, 1, '153-GasEstimateMessageGas-err-sectors-not-in-partition');
	const work = recoveryItem(MINER, FAULTY.deadline, CLOSE - 10);
	const good = Bitfield.ofBounds([FAULTY.number, FAULTY.number + 10]);
	world.nodes[0].enqueue({ type: 'recoverable', work, good, bad: Bitfield.empty });
	await world.reach(OPEN + 30);
	const { partitions } = minerOf(world).deadlines[FAULTY.deadline];
	assert.deepEqual(
		partitions.map(({ recoveries }) => recoveries.size),
		[2, 0, 2, 2, 2],
	);
	const [[code, subject, detail]] = incidents(world);
	assert.deepEqual([code, subject], ['submission-refused', 'f01000 deadline 2']);
	assert.match(detail, /^partition 1: .* exit code 16: .*not all sectors are assigned to the partition$/);
});

test("a wallet that keeps failing raises one lasting alarm with the wallet's advice", async (t) => {
	const world = await SubmitWorld.start(t);
	const [{ core, submitter }] = world.nodes;
	const seen = [];
	const sign = submitter.sign.bind(submitter);
	submitter.sign = (effect) => {
		seen.push(core.state.alarms.size);
		return sign({ ...effect, gas: { ...effect.gas, premium: effect.gas.feeCap + 1n } });
	};
	await world.prove();
	await world.reach(OPEN + 7);
	assert.deepEqual(seen.slice(0, 3), [0, 1, 1], 'the alarm stays during the next attempt');
	assert.match(core.state.alarms.values()[0].alarm.facts.advice, /Check chain.url/);
});

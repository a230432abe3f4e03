/** Misses that a node learns of only afterwards. They are compared with the embedded chain's own count of misses. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { PosterError } from '../../../../../../src/domain/errors.ts';
import { limits } from '../../../../../../src/domain/limits.ts';
import { History } from '../../../../../../src/node/monitoring/observations/history/history.ts';
import { MissAudit } from '../../../../../../src/node/monitoring/observations/history/miss-audit.ts';
import { recordedAlarms } from '../../../../../support/alarms.ts';
import { startChain } from '../../../../../support/chain-bench.ts';
import { BENCH_MINER, Bench, MINER, SHORT_POLICY } from '../../../../../support/devnet-bench.ts';
import { MemoryStore } from '../../../../../support/fakes/memory-store.ts';
import { ManualClock } from '../../../../../support/manual-clock.ts';
import { memoryLog } from '../../../../../support/memory-log.ts';

/** Deadlines 0, 1 and 2 have sectors, and close at epochs 30, 40 and 50. */
async function world(t: TestContext) {
	const { devnet, chain, sender, close, newSubmitter } = await startChain(BENCH_MINER, { policy: SHORT_POLICY });
	t.after(close);
	const other = Object.assign(new Bench(), { node: devnet.node, worker: sender });
	const store = new MemoryStore();
	const clock = new ManualClock();
	const log = memoryLog();
	clock.advance(3_600_000);
	const roster = { network: 'poster-devnet', miners: [{ miner: MINER }], peers: [{ roles: ['chain'], miners: [] }] };
	const watched = [];
	const core = {
		epoch: () => -1,
		longEpochMs: () => 1000,
		hasRole: () => true,
		partitions: () => watched.map((item) => ({ item: { kind: 'post', miner: MINER, ...item } })),
		wasSeenDue: () => true,
	};
	const start = async () => {
		const { alarms } = recordedAlarms();
		const history = new History(store, clock);
		await history.load();
		const follower = { head: undefined, isUnreachable: false };
		const ports = { store, clock, log, alarms, core, roster: () => roster };
		const audit = new MissAudit(ports, { client: chain, follower }, history);
		return {
			alarms,
			history,
			/** Returns the alarms as `close/partition`. */
			async runAudit() {
				follower.head = await chain.head();
				await audit.run(t.signal);
				return alarms.list().map(({ facts }) => `${facts.close}/${facts.partition}`);
			},
		};
	};
	return { other, chain, clock, log, roster, watched, start, newSubmitter };
}

test('each deadline of an outage gets a row and an alarm, which outlasts a restart and then ends', async (t) => {
	const { other, clock, start } = await world(t);
	await other.mineTo(5);
	assert.deepEqual(await (await start()).runAudit(), []);
	await other.mineTo(200);
	const all = ['30/0', '30/1', '40/0', '50/0'];
	assert.deepEqual(await (await start()).runAudit(), all);
	const { runAudit, alarms, history } = await start();
	assert.deepEqual(await runAudit(), all);
	assert.partialDeepStrictEqual(alarms.list()[2], { code: 'deadline-missed', facts: { miner: 'f01001', deadline: 1 } });
	assert.match(alarms.list()[2].facts.reason, /closed at epoch 40/);
	const { rows, totals } = history.report();
	assert.equal(totals.missed, other.node.statistics.report(other.node.chain.head).missedPartitions);
	assert.partialDeepStrictEqual(rows[2], { deadline: 1, sectors: 2, wallMs: clock.wallMs() - 160_000 });
	clock.advance(limits.pastEventEpochs * 1000);
	assert.deepEqual(await runAudit(), []);
});

test('the advice asks for a second chain node only if the miner has none', async (t) => {
	const { other, roster, start } = await world(t);
	const { runAudit, alarms } = await start();
	await runAudit();
	await other.mineTo(40);
	const adviceWith = async (miners) => {
		roster.peers.push({ roles: ['chain'], miners });
		await runAudit();
		return alarms.list()[0].facts.advice;
	};
	assert.match(await adviceWith([MINER + 1]), /second chain node/);
	assert.doesNotMatch(await adviceWith([]), /second chain node/);
});

test('a partition that the miner software proves is not missed, even in the last tipset before the close', async (t) => {
	const { other, start, newSubmitter } = await world(t);
	const { runAudit } = await start();
	await runAudit();
	await other.mineTo(22);
	await other.send(other.submission(0, [1]));
	await other.mineTo(38);
	assert.equal((await other.send(other.submission(1, [0]))).receipt.exitCode, 0);
	await other.mineTo(60);
	assert.deepEqual(await runAudit(), ['30/0', '50/0']);
	const events = [];
	await newSubmitter((event) => events.push(event)).lookBack({ work: { miner: MINER, deadline: 1, close: 40 } });
	assert.deepEqual([...events[0].posted], [0], "the core's own query sees it too");
});

test('null rounds around the close hide no miss', async (t) => {
	const { other, start } = await world(t);
	const { runAudit } = await start();
	await runAudit();
	await other.mineTo(27);
	await other.node.mine(9);
	assert.deepEqual(await runAudit(), []);
	await other.node.mine();
	assert.deepEqual(await runAudit(), ['30/0', '30/1']);
});

test('a deadline that closed while the miner was not in the roster is no miss', async (t) => {
	const { other, roster, start } = await world(t);
	const { runAudit } = await start();
	await runAudit();
	const [entry] = roster.miners.splice(0);
	await runAudit();
	await other.mineTo(40);
	roster.miners.push(entry);
	await runAudit();
	await other.mineTo(60);
	assert.deepEqual(await runAudit(), ['50/0']);
});

test('a first start beside a syncing full node reports no old deadline', async (t) => {
	const { other, chain, clock, roster, start } = await world(t);
	roster.network = 'mainnet';
	const { timestamp } = await chain.head();
	t.mock.method(clock, 'wallMs', () => (timestamp + 45) * 1000);
	const { runAudit } = await start();
	await runAudit();
	await other.mineTo(60);
	assert.deepEqual(await runAudit(), ['50/0']);
});

test('a miss that the core or another member reports is not reported again', async (t) => {
	const { other, watched, start } = await world(t);
	const peer = await world(t);
	const own = await start();
	const peers = await peer.start();
	await Promise.all([own.runAudit(), peers.runAudit()]);
	await Promise.all([other.mineTo(60), peer.other.mineTo(45)]);
	await peers.runAudit();
	own.history.add(peers.history.report().rows.at(-1));
	watched.push({ close: 30, partition: 1 });
	assert.deepEqual(await own.runAudit(), ['30/0', '50/0']);
});

test('a failed read is repeated, and state that the full node has dropped is logged and passed over', async (t) => {
	const { other, chain, log, start } = await world(t);
	const { runAudit } = await start();
	await runAudit();
	await other.mineTo(60);
	const { tipSetByHeight } = chain;
	t.mock.method(chain, 'tipSetByHeight', (height, at) =>
		height === 29 ? Promise.reject(new PosterError('chain-rpc', 'pruned')) : tipSetByHeight.call(chain, height, at),
	);
	assert.deepEqual(await runAudit(), []);
	await other.node.mine(900);
	assert.deepEqual((await runAudit()).slice(0, 2), ['40/0', '50/0']);
	assert.match(JSON.stringify(log.entries), /no longer shows whether a deadline was missed/);
});

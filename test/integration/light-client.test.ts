/** What a fleet costs its full node, and that saving calls changes no answer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { faultSectors, setAddresses, setBalance, setFeeDebt } from '../../src/devnet/actor/amend.ts';
import { startDevnet } from '../../src/devnet/devnet.ts';
import { Bitfield } from '../../src/domain/bitfield.ts';
import { PosterError } from '../../src/domain/errors.ts';
import { KEYS_PER_CHECK } from '../../src/io/chain/checks/health-check.ts';
import { LotusChain } from '../../src/io/chain/lotus-chain.ts';
import { shareChain } from '../../src/io/chain/share-chain.ts';
import { MinerReader } from '../../src/node/monitoring/observations/sectors/chain/miner-reader.ts';
import { FeeDebtWatch } from '../../src/node/operations/recovery/fee-debt.ts';
import { DuePartitions } from '../../src/node/proving/chain/due-partitions.ts';
import { ChainFollower } from '../../src/node/proving/chain/follower.ts';
import { ManifestStore } from '../../src/node/proving/chain/manifest-store.ts';
import { SenderCheck } from '../../src/node/proving/chain/sender-check.ts';
import { IDLE_SENDERS_PER_HEAD } from '../../src/node/proving/chain/sender-reads.ts';
import { ViewReader } from '../../src/node/proving/chain/view-reader.ts';
import { recordedAlarms } from '../support/alarms.ts';
import { MemoryStore } from '../support/fakes/memory-store.ts';
import { TagVerifier } from '../support/fakes/tag-verifier.ts';
import { ManualClock } from '../support/manual-clock.ts';
import { memoryLog } from '../support/memory-log.ts';
import { memoryMetrics } from '../support/memory-metrics.ts';
import { failure, result, scriptedNode } from '../support/scripted-node.ts';
import { systemClock } from '../support/system-clock.ts';
import { until } from '../support/until.ts';

const START = 2880;
/** Of the 60 calls per epoch, the parts that this test does not run take the rest. `npm run bench -- fleet` counts all. */
const BUDGET = 51;

/** A follower and the monitoring of each head. Each miner has sector 0 in `deadline` and sector 1 in deadline 30. */
async function fleet(t, count: number, { deadline = 20, policy = {} } = {}) {
	const calls: string[] = [];
	const metrics = { ...memoryMetrics(), observe: (_name, _seconds, { method }) => void calls.push(method) };
	const ports = { clock: systemClock, log: memoryLog(), metrics, verifier: new TagVerifier() };
	const genesis = Array.from({ length: count }, (_, i) => ({
		id: 1000 + i,
		proofType: 10,
		periodOffset: Math.floor((i * 60) / count),
		sectors: [deadline, 30].map((deadline, number) => ({ number, deadline, sealProof: 5, commR: '11'.repeat(32) })),
	}));
	const devnet = await startDevnet({ miners: genesis, policy, startEpoch: START, running: false }, ports);
	const direct = new LotusChain(ports, { endpoints: [{ url: devnet.url, token: devnet.tokens.write }] });
	const { following, monitoring } = shareChain(direct);
	const miners = [...devnet.workers].map(([miner, { address }]) => ({ miner, sender: address }));
	const views = new Map();
	const pending = new Set();
	const senders = new SenderCheck(following, () => 10n ** 18n, { checkKey() {}, sign() {} }, monitoring);
	const partitions = new DuePartitions(following, new ManifestStore(new MemoryStore()), () => undefined);
	const follower = new ChainFollower(
		// On a busy machine, polls of a quiet chain would add calls.
		{ ...ports, chain: following, clock: new ManualClock() },
		{
			views: new ViewReader(following, partitions, senders),
			miners: () => miners,
			readsPool: true,
			hasMessages: (miner) => pending.has(miner),
			enqueue: (event) => event.type === 'chain-view' && views.set(event.view.miner, event.view),
		},
	);
	t.after(async () => {
		await follower.stop();
		await direct.close();
		await devnet.close();
	});
	follower.start(assert.ifError);
	const readers = miners.map(({ miner }) => new MinerReader(monitoring, miner));
	const debts = new FeeDebtWatch({ ...ports, chain: monitoring }, recordedAlarms().alarms);
	const settle = async () => {
		const { key, height } = devnet.node.chain.head;
		const isRead = () => miners.every(({ miner }) => views.get(miner)?.epoch === height);
		await until('all views', () => follower.head?.key.join() === key.join() && isRead());
		await debts.update([...views.keys()], follower.head);
		return Promise.all(readers.map((reader) => reader.read(follower.head, false)));
	};
	const pass = async (epochs = 1, nulls = 0) => {
		for (let i = 1; i < epochs; i++) await devnet.node.mine(nulls).then(settle);
		return devnet.node.mine(nulls).then(settle);
	};
	await settle();
	const amend = (amendment) => devnet.node.chain.amend(amendment);
	return {
		devnet,
		direct,
		following,
		monitoring,
		follower,
		miners,
		views,
		pending,
		calls,
		pass,
		settle,
		amend,
	};
}

test('40 idle miners stay within the budget, and a fault outside its deadline shows at once', async (t) => {
	const { calls, pass, amend } = await fleet(t, 40);
	await pass(2);
	calls.length = 0;
	await pass(15);
	assert.ok(calls.length / 15 <= BUDGET, JSON.stringify(Object.entries(Object.groupBy(calls, String)).map(counted)));

	calls.length = 0;
	amend(faultSectors('f01007', Bitfield.of([1])));
	const states = await pass(2);
	assert.deepEqual([...states[7].deadlines[30].partitions[0].faulty], [1]);
	assert.equal(calls.filter((method) => method === 'StateMinerPartitions').length, 1);
});

const counted = ([method, calls]) => [method, calls.length];

test('a sender is read at every head once it has work, and in its turn until then', async (t) => {
	const { pass, amend, views, miners, pending } = await fleet(t, 12, { deadline: 1 });
	const balances = () => miners.map(({ miner }) => views.get(miner).sender.actor.balance);
	const fund = (balance: bigint, epochs: number) => {
		for (const { sender } of miners) amend(setBalance(sender, balance));
		return pass(epochs);
	};
	await pass();
	pending.add(1011);
	await fund(5n, 2);
	assert.equal(balances()[11], 5n);
	assert.ok(balances().some((balance) => balance !== 5n));
	await pass(12 / IDLE_SENDERS_PER_HEAD);
	assert.deepEqual(new Set(balances()), new Set([5n]));

	// The view that first shows a due partition has the sender's present balance too.
	await pass(1, START + 37 - views.get(1000).epoch);
	await fund(7n, 1);
	await fund(8n, 1);
	assert.equal(views.get(1000).challenges.at(-1).due.length, 1);
	assert.equal(views.get(1000).epoch, START + 40);
	assert.ok(balances()[0] >= 7n);
	await pass();
	assert.equal(balances()[0], 8n);
});

for (const [what, readBlock] of Object.entries({
	'with ChainReadObj': undefined,
	'without ChainReadObj': () => Promise.reject(new PosterError('chain-rpc', 'method not found')),
	'with an unknown state layout': async () => Uint8Array.of(0x80),
})) {
	test(`cached answers equal direct ones through cron, null rounds and reorgs, ${what}`, async (t) => {
		if (readBlock) t.mock.method(LotusChain.prototype, 'readBlock', readBlock);
		const { devnet, direct, following, pass, settle, amend } = await fleet(t, 1, { deadline: 1 });
		const read = (chain, { key, height }) =>
			Promise.all([
				...['provingDeadline', 'deadlines', 'minerInfo', 'availableBalance'].map((name) => chain[name](1000, key)),
				...[0, 1, 30].map((deadline) => chain.partitions(1000, deadline, key)),
				chain.qualityAdjustedPower(1000, key),
				chain.postRandomness(1000, height - (height % 60), key),
			]);
		const heads = [];
		const changes = [
			() => amend(faultSectors('f01000', Bitfield.of([1]))),
			() => devnet.node.reorg(2, 3),
			() => amend(setFeeDebt('f01000', 5n)),
			() => amend(setBalance('f01000', 3n)),
			() => amend(setAddresses('f01000', devnet.faucet, [])),
			// These null rounds pass over the close of deadline 0, and the later ones over the missed deadline 1.
			() => devnet.node.mine(55),
			() => devnet.node.reorg(3, 1),
			() => devnet.node.mine(130),
		];
		for (const change of changes) {
			change();
			for (const step of [settle, pass, pass]) {
				await step();
				heads.push(devnet.node.chain.head);
				for (const head of heads.slice(-2).reverse())
					assert.deepEqual(await read(following, head), await read(direct, head));
			}
		}
		const [missed] = await following.partitions(1000, 1, heads.at(-1).key);
		assert.equal(missed.faulty.size, 1);
	});
}

test('the cache does not hide an outage', async (t) => {
	const { devnet, following, follower } = await fleet(t, 1);
	await following.provingDeadline(1000, follower.head.key);
	await devnet.close();
	await assert.rejects(following.head(), { code: 'chain-unreachable' });
	await assert.rejects(following.provingDeadline(1000, follower.head.key), { code: 'chain-unreachable' });
});

for (const [what, refuse] of Object.entries({
	'HTTP 429': () => ({ status: 429, type: 'text/html', body: '<html>' }),
	"a gateway's limiter": (request) => failure(request, 'server busy. rate: Wait(n=3) would exceed context deadline'),
})) {
	test(`after ${what}, a proof's call is repeated and goes before waiting monitoring`, async (t) => {
		let isLimited = true;
		const served = [];
		const node = await scriptedNode({
			call(request) {
				if (isLimited) return refuse(request);
				served.push(request.params[0]);
				return result(request, 7);
			},
		});
		const ports = { clock: systemClock, log: memoryLog(), metrics: memoryMetrics() };
		const chain = new LotusChain(ports, { endpoints: [{ url: node.url }] });
		t.after(() => Promise.all([chain.close(), node.close()]));
		const { submitting, monitoring } = shareChain(chain);
		const all = [submitting.nextNonce('proof'), ...Array.from({ length: 20 }, () => monitoring.nextNonce('report'))];
		await until('a repeated call', () => node.requests.length >= 2);
		isLimited = false;
		assert.deepEqual(new Set(await Promise.all(all)), new Set([7]));
		assert.equal(served.indexOf('proof'), 0);
	});
}

test("the check of a full node looks up a fleet's keys in turn, and a lost key until it returns", async (t) => {
	const { devnet, direct, miners, calls } = await fleet(t, 8);
	const senders = miners.map(({ sender }) => sender);
	const [check] = direct.checks('write', senders).values();
	await check();
	calls.length = 0;
	devnet.node.setKeyHeld(senders[7], false);
	for (let i = 0; i < 3; i++) await check();
	assert.equal(calls.filter((method) => method === 'WalletHas').length, 3 * KEYS_PER_CHECK);
	for (let i = 0; i < 2; i++) await assert.rejects(check(), { code: 'wallet-no-key' });
	devnet.node.setKeyHeld(senders[7], true);
	await check();
});

test('monitoring that starts with a head does not repeat the calls of proving', async (t) => {
	const { devnet, follower, monitoring, miners, calls, pass, settle } = await fleet(t, 24);
	await pass(2);
	calls.length = 0;
	const before = follower.head;
	void devnet.node.mine();
	while (follower.head === before) await new Promise(setImmediate);
	await Promise.all(miners.map(({ miner }) => monitoring.minerInfo(miner, follower.head.key)));
	await settle();
	assert.equal(calls.filter((method) => method === 'StateGetActor').length, 24 + IDLE_SENDERS_PER_HEAD);
});

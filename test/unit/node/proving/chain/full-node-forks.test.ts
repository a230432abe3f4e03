/** A chain node with two full nodes, each of which mines its own copy of the chain. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { limits } from '../../../../../src/domain/limits.ts';
import { adviceOf } from '../../../../../src/domain/monitoring/setup.ts';
import { RpcEndpoint } from '../../../../../src/io/chain/calls/rpc-endpoint.ts';
import { LotusChain } from '../../../../../src/io/chain/lotus-chain.ts';
import { timedOut } from '../../../../../src/io/chain/rpc/errors.ts';
import { Tasks } from '../../../../../src/node/base/runtime/tasks.ts';
import { startFullNodeChecks, TOKEN_CHECK_MS } from '../../../../../src/node/proving/chain/full-node-checks.ts';
import { recordedAlarms } from '../../../../support/alarms.ts';
import { startChain } from '../../../../support/chain-bench.ts';
import { BENCH_MINER } from '../../../../support/devnet-bench.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { silentLog } from '../../../../support/silent-log.ts';
import { until } from '../../../../support/until.ts';
import { setGateway } from './full-nodes.ts';

async function follow(t: TestContext, senders = []) {
	const benches = [await startChain(BENCH_MINER), await startChain(BENCH_MINER)];
	const [first, fallback] = benches.map(({ devnet }) => devnet);
	const mine = async ({ node }, tipSets: number, nulls = 0) => {
		for (let i = 0; i < tipSets; i++) await node.mine(nulls);
	};
	await Promise.all([mine(first, 10), mine(fallback, 10)]);
	const endpoints = [first, fallback].map(({ url, tokens }) => ({
		url: `${url}?token=${tokens.write}`,
		token: tokens.write,
	}));
	const chain = new LotusChain(benches[0].ports, { endpoints });
	const { alarms, changes } = recordedAlarms();
	const clock = new ManualClock();
	const tasks = new Tasks({ clock, alarms, log: silentLog });
	const seen = { head: '', subscriptions: 0 };
	const following = (async () => {
		for await (const heads of chain.heads(t.signal)) {
			seen.head = heads.at(-1).tipSet.key.join();
			if (heads[0].type === 'current') seen.subscriptions++;
		}
	})();
	t.after(async () => {
		tasks[Symbol.dispose]();
		await Promise.all([chain.close(), following, ...benches.map(({ close }) => close())]);
	});
	const follows = async ({ node }) => {
		await until('its head arrives', () => seen.head === node.chain.head.cid);
		assert.equal((await chain.head()).key.join(), seen.head, 'reads go to the same full node');
	};
	await follows(first);
	startFullNodeChecks(
		{ chain, tasks, alarms },
		() => 'read',
		() => senders,
	);
	const idle = () => until('the checks have run', () => clock.timers === 2);
	await idle();
	const compare = () => {
		clock.advance(TOKEN_CHECK_MS);
		return idle();
	};
	return { first, fallback, chain, alarms, changes, seen, mine, follows, compare };
}

test('the node leaves a lighter fork, and raises an alarm until the full nodes agree', async (t) => {
	const { first, fallback, alarms, changes, mine, follows, compare } = await follow(t);
	await Promise.all([mine(first, 3, 1), mine(fallback, 6)]);
	await compare();
	await follows(fallback);
	const text = JSON.stringify(alarms.list());
	assert.ok(text.includes(fallback.url) && ![first, fallback].some(({ tokens }) => text.includes(tokens.write)));
	await fallback.node.reorg(6, 0);
	await first.node.reorg(3, 0);
	await compare();
	assert.deepEqual(changes, [`+full-nodes-disagree ${first.url}`, `-full-nodes-disagree ${first.url}`]);
});

test('a lighter fork loses even if it is higher', async (t) => {
	const { first, fallback, mine, follows, compare } = await follow(t);
	await Promise.all([mine(first, 5, 1), mine(fallback, 6)]);
	await compare();
	await follows(fallback);
});

test('a fallback on a lighter fork raises the alarm, and answers no read while the first full node is followed', async (t) => {
	const { first, fallback, chain, changes, seen, mine, follows, compare } = await follow(t);
	await Promise.all([mine(first, 6), mine(fallback, 3, 1)]);
	await compare();
	await follows(first);
	await assert.rejects(chain.networkVersion([fallback.node.chain.head.cid]), { code: 'chain-rpc' });
	assert.deepEqual([changes, seen.subscriptions], [[`+full-nodes-disagree ${fallback.url}`], 1]);
	await first.close();
	await compare();
	assert.equal(changes.length, 1, 'an outage does not clear the alarm');
});

test('a short lag or a short fork changes nothing', async (t) => {
	const { first, fallback, changes, seen, mine, follows, compare } = await follow(t);
	for (const [ahead, behind] of [
		[fallback, first],
		[first, fallback],
	]) {
		await mine(ahead, limits.headBehindEpochs);
		await compare();
		await mine(behind, limits.headBehindEpochs);
	}
	await Promise.all([mine(first, 1, 1), mine(fallback, 2)]);
	await compare();
	await follows(first);
	assert.deepEqual([changes, seen.subscriptions], [[], 1]);
});

test('a full node that falls behind on the same chain is left without an alarm', async (t) => {
	const { fallback, changes, mine, follows, compare } = await follow(t);
	await mine(fallback, 8);
	await compare();
	await follows(fallback);
	assert.deepEqual(changes, []);
});

/** Answers one method of one full node in its place. */
function intercept(t: TestContext, { url }, method: string, answer: () => unknown) {
	const { call } = RpcEndpoint.prototype;
	return t.mock.method(RpcEndpoint.prototype, 'call', async function (request, signal) {
		return this.url === url && request.method === method ? answer() : call.call(this, request, signal);
	}).mock;
}

test('a fallback that stays down raises an alarm, and a single failed check does not', async (t) => {
	const { fallback, changes, compare } = await follow(t);
	await fallback.close();
	await compare();
	assert.deepEqual(changes, []);
	await compare();
	assert.deepEqual(changes, [`+full-node-unusable ${fallback.url}`]);
});

test("a fallback without the sender's key raises an alarm until it has the key", async (t) => {
	const senders = [];
	const { fallback, alarms, compare } = await follow(t, senders);
	senders.push(fallback.faucet);
	const missing = intercept(t, fallback, 'WalletHas', () => false);
	await compare();
	await compare();
	assert.partialDeepStrictEqual(alarms.list(), [{ code: 'full-node-unusable', subject: fallback.url }]);
	assert.match(adviceOf(alarms.list()[0].facts, {}), /lotus wallet import/);
	missing.restore();
	await compare();
	assert.deepEqual(alarms.list(), []);
});

test('a full node that sends heads but hangs on state calls costs one timeout, and raises an alarm', async (t) => {
	const { first, fallback, chain, changes, seen, mine, follows, compare } = await follow(t);
	let timeouts = 0;
	intercept(t, first, 'StateNetworkVersion', () => {
		timeouts++;
		throw timedOut(first.url, 'StateNetworkVersion', 1);
	});
	for (let epoch = 0; epoch < 3; epoch++) {
		await chain.networkVersion(seen.head.split(','));
		await Promise.all([mine(first, 1), mine(fallback, 1)]);
		await follows(fallback);
		await compare();
	}
	assert.deepEqual([timeouts, changes], [1, [`+full-node-unusable ${first.url}`]]);
});

test('a fallback that is a gateway raises a warning', async (t) => {
	const { fallback, alarms, compare } = await follow(t);
	await setGateway(fallback, true);
	await compare();
	await compare();
	const [{ code, subject, facts }] = alarms.list();
	assert.deepEqual([code, subject, facts.severity], ['full-node-unusable', fallback.url, undefined]);
	assert.match(facts.reason, /lacks StateMinerPartitions, StateMinerSectors/);
});

test('a fallback that has stalled raises an alarm until it catches up', async (t) => {
	const { first, fallback, alarms, mine, compare } = await follow(t);
	await mine(first, limits.chainStallEpochs);
	for (let i = 0; i < 3; i++) await compare();
	assert.partialDeepStrictEqual(alarms.list(), [{ code: 'full-node-unusable', subject: fallback.url }]);
	assert.match(alarms.list()[0].facts.reason, /10 epochs behind/);
	await mine(fallback, limits.chainStallEpochs);
	for (let i = 0; i < 2; i++) await compare();
	assert.deepEqual(alarms.list(), []);
});

/** A complete node with fake proofs, whose first full node answers but is wrong. Its fallback is healthy. */
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { makeMeshHomes } from '../../src/cli/demo/mesh-homes.ts';
import { signedMessageFromJson } from '../../src/codec/lotus-json.ts';
import { signedMessageCid } from '../../src/codec/message.ts';
import { type Devnet, startDevnet } from '../../src/devnet/devnet.ts';
import { sectorNumber } from '../../src/domain/ids.ts';
import { ROLES, withoutSender } from '../../src/domain/roster.ts';
import { parseConfig } from '../../src/node/base/config/config.ts';
import { loadRoster } from '../../src/node/base/membership/roster-file.ts';
import { openServices } from '../../src/node/compose/services.ts';
import { runNode } from '../../src/node/compose/start-node.ts';
import { openFullNode } from '../../src/node/proving/chain/open-full-node.ts';
import { BENCH_MINER, Bench, MINER } from '../support/devnet-bench.ts';
import { FakeProverSlot, FakeVerifier } from '../support/fakes/fake-prover.ts';
import { FakeChecker, FakeVanillaSource } from '../support/fakes/fake-vanilla.ts';
import { memoryMetrics } from '../support/memory-metrics.ts';
import { type NodeRequest, result, scriptedNode } from '../support/scripted-node.ts';
import { silentLog } from '../support/silent-log.ts';
import { systemClock } from '../support/system-clock.ts';
import { until } from '../support/until.ts';
import { verifySignature } from '../support/verify-signature.ts';

const NETWORK = 'testing';
/** Deadline 0 has two partitions. */
const [START, OPEN, CLOSE] = [2850, 2880, 2940];
const verifier = Object.assign(new FakeVerifier(), { verifySignature });

/** Every chain starts from the same tipset. */
async function startChain(t: TestContext, fullNodes = 1): Promise<Devnet> {
	const options = { miners: [{ ...BENCH_MINER, periodOffset: 0 }], startEpoch: START, networkName: NETWORK };
	const devnet = await startDevnet(
		{ ...options, fullNodes, running: false },
		{ clock: systemClock, log: silentLog, verifier },
	);
	t.after(() => devnet.close());
	return devnet;
}

/** Starts a node with every role, and returns a reader of its alarms. */
async function startNode(
	t: TestContext,
	first: string,
	fallback: Devnet,
	url = fallback.url,
): Promise<() => Promise<string>> {
	const root = await mkdtemp(join(tmpdir(), 'poster-full-nodes-'));
	const { address: sender, exportedKey } = fallback.workers.get(MINER);
	await writeFile(join(root, 'key'), exportedKey, { mode: 0o600 });
	const members = [{ name: 'node', example: 'bootstrap', roles: ROLES, slots: 1 }];
	const homes = await makeMeshHomes({
		root,
		network: NETWORK,
		miners: [{ miner: MINER, sender }],
		members,
		config: {},
	});
	const home = homes.get('node');
	const plain = 'log_level = "error"\nepoch_ms = "30s"\n[network]\nlisten = ["/ip4/127.0.0.1/tcp/0"]';
	const config = parseConfig(
		`${plain}\n[prover]\n[storage]\npaths = ["."]\n[submitter]\nminers = [{ miner = "f0${MINER}", wallet = "key" }]
		[chain]\nurl = "${first}"\nfallback = ["${fallback.tokens.write}:${url}"]`,
		join(root, 'config.toml'),
	);
	const [stack, end] = [new AsyncDisposableStack(), new AbortController()];
	const options = { home, config, bootstrap: [], version: 'test', signal: end.signal };
	const services = await openServices({ ...options, config: parseConfig(plain, home.paths.config) }, stack);
	const fullNode = await openFullNode(options, (await loadRoster(home)).roster, { ...services, verifier }, stack);
	const sectors = BENCH_MINER.sectors.map(({ number, commR }) => ({
		number: sectorNumber(number),
		commR,
		updated: false,
	}));
	const workers = {
		...services.workers,
		verifier,
		slots: [new FakeProverSlot('cpu0')],
		source: new FakeVanillaSource(MINER, sectors),
		checker: new FakeChecker(),
	};
	const node = await runNode(options, { ...services, ...fullNode, workers, proofTypes: [10] }, stack);
	t.after(async () => {
		end.abort();
		await node.ended;
		await rm(root, { recursive: true });
	});
	return async () =>
		(await (await fetch(`${node.controlUrl}/metrics`)).text()).match(/^poster_alarms?\b.* 1$/gm)?.join() ?? '';
}

async function mineTo({ node }: Devnet, height: number): Promise<void> {
	while (node.chain.head.height < height) await node.mine();
}

async function assertDeadlineLands(chain: Devnet): Promise<void> {
	await until('both proofs reach the healthy mpool', () => chain.node.pool.size === 2);
	await mineTo(chain, CLOSE + 1);
	const { acceptedPartitions, missedPartitions, paidTwice } = chain.node.statistics.report(chain.node.chain.head);
	assert.deepEqual([acceptedPartitions, missedPartitions, paidTwice], [2, 0, 0]);
}

test('a full node on another network, or a refused token, stops only a node that serves no other system', async (t) => {
	const { url, tokens, workers } = await startChain(t);
	const ports = { clock: systemClock, log: silentLog, metrics: memoryMetrics(), verifier };
	const open = async (token, network, miner, more = '') => {
		await using stack = new AsyncDisposableStack();
		const config = parseConfig(`[chain]\nurl = "${token}:${url}"\n${more}`, 'config.toml');
		const options = { config, signal: new AbortController().signal };
		return (await openFullNode(options, { network, miners: [miner] }, ports, stack)).blockDelaySeconds;
	};
	const sending = { miner: MINER, sender: workers.get(MINER).address };
	for (const [token, network, code] of [
		[tokens.read, 'elsewhere', 'chain-network'],
		['not.a.token', NETWORK, 'chain-permission'],
	]) {
		await assert.rejects(open(token, network, sending), { code });
		assert.equal(await open(token, network, sending, '[curio]'), undefined);
		assert.equal(await open(token, network, withoutSender(MINER)), undefined);
	}
});

test('a deadline lands although the first full node keeps messages to itself', async (t) => {
	const chain = await startChain(t);
	const kept: unknown[] = [];
	const isolated = await scriptedNode({
		async call(request: NodeRequest) {
			const { id, method, params } = request;
			if (method === 'MpoolPending') return result(request, kept);
			if (method === 'MpoolPush' && params.length > 0) {
				kept.push(params[0]);
				return result(request, { '/': signedMessageCid(signedMessageFromJson(params[0])) });
			}
			const body = JSON.stringify({ jsonrpc: '2.0', id, method: `Filecoin.${method}`, params });
			return fetch(chain.url, { method: 'POST', body }).then(
				async (response) => ({ body: await response.text() }),
				() => ({ status: 502, body: '' }),
			);
		},
	});
	t.after(() => isolated.close());
	await mineTo(chain, OPEN + 5);
	await startNode(t, `${chain.tokens.write}:${isolated.url}`, chain);
	await assertDeadlineLands(chain);
	assert.ok(kept.length > 0, 'the first full node was used');
});

test('a message from before the start that is stuck on the first full node reaches the fallback', async (t) => {
	const chain = await startChain(t, 2);
	const { node, tokens, url, urls, workers } = chain;
	node.setRelaying(0, false);
	await mineTo(chain, OPEN + 5);
	const bench = Object.assign(new Bench(), { node, worker: workers.get(MINER).address });
	const cid = await node.push(node.sign(bench.worker, bench.submission(1, [0])), node.poolOf(0));
	const alarms = await startNode(t, `${tokens.write}:${url}`, chain, urls[1]);
	await until('the node has read the mpool', async () => (await alarms()).includes('foreign-message'));
	await node.mine();
	const isRelayed = () => node.pool.pending().some((entry) => entry.cid === cid);
	await until(
		'the fallback has it, or it has landed',
		() => isRelayed() || node.chain.head.executed.some((entry) => entry.cid === cid),
	);
});

test('a deadline lands although the first full node moves to a fork of equal height and half the weight', async (t) => {
	const [chain, fork] = [await startChain(t), await startChain(t)];
	const alarms = await startNode(t, `${fork.tokens.write}:${fork.url}`, chain);
	const advance = async (height: number): Promise<void> => {
		while (chain.node.chain.head.height < height) {
			await mineTo(chain, (await fork.node.mine(1)).height);
		}
	};
	await advance(OPEN - 4);
	await until('the alarm is raised', async () => (await alarms()).includes('full-nodes-disagree'));
	await advance(OPEN + 6);
	await assertDeadlineLands(chain);
});

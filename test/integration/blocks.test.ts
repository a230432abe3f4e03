/** The history of blocks on a manually mined embedded chain, which the chain node reads with a read-only token. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Hono } from 'hono';
import { LotusChain } from '../../src/adapters/chain/lotus-chain.ts';
import { blocksCsv, renderBlocks } from '../../src/cli/render/blocks.ts';
import { setFeeDebt } from '../../src/devnet/actor/amend.ts';
import { beaconEntry, digestOf, draw, drawTag } from '../../src/devnet/chain/randomness.ts';
import { startDevnet } from '../../src/devnet/devnet.ts';
import { PosterError } from '../../src/domain/errors.ts';
import { limits } from '../../src/domain/limits.ts';
import { Queries } from '../../src/node/base/messaging/queries.ts';
import { NodeAlarms } from '../../src/node/base/runtime/alarms.ts';
import { startBlocks } from '../../src/node/operations/blocks/start.ts';
import { blockTrendOf } from '../../src/node/operations/dashboard/block-trend.ts';
import { WinningLog } from '../../src/node/proving/winning/request-log.ts';
import { BENCH_MINER, SHORT_POLICY } from '../support/devnet-bench.ts';
import { MemoryStore } from '../support/fakes/memory-store.ts';
import { MemoryStreams } from '../support/fakes/memory-streams.ts';
import { TagVerifier } from '../support/fakes/tag-verifier.ts';
import { ManualClock } from '../support/manual-clock.ts';
import { memoryMetrics } from '../support/memory-metrics.ts';
import { silentLog as log } from '../support/silent-log.ts';
import { systemClock } from '../support/system-clock.ts';

const EPOCH_MS = 30_000;
const MINER = 'f01000';
/** The CBOR of the miner's address. */
const ENTROPY = Buffer.from('4300e807', 'hex');
const ROLES = { adapter: ['bootstrap'], chain: ['chain'], prover: ['prover'], other: ['bootstrap'] };

async function setUp(t, { miners = 1 } = {}) {
	const ports = { clock: systemClock, log, metrics: memoryMetrics(), verifier: new TagVerifier() };
	const genesis = Array.from({ length: miners }, (_, i) => ({ ...BENCH_MINER, id: 1000 + i }));
	const devnet = await startDevnet({ miners: genesis, policy: SHORT_POLICY, epochMs: EPOCH_MS, running: false }, ports);
	const lotus = new LotusChain(ports, { endpoints: [{ url: devnet.url, token: devnet.tokens.read }] });
	t.after(() => lotus.close().then(() => devnet.close()));
	const { chain } = devnet.node;
	const state = { calls: [], isDown: false, seenEpoch: undefined };
	const call = (name, args) => {
		state.calls.push(name);
		return state.isDown ? Promise.reject(new PosterError('chain-unreachable', 'down')) : lotus[name](...args);
	};
	const client = new Proxy(
		{},
		{
			get:
				(_, name) =>
				(...args) =>
					call(name, args),
		},
	);
	const clock = new ManualClock();
	const follower = { head: undefined, status: 'following' };
	const peers = Object.entries(ROLES).map(([id, roles]) => ({ id, name: id, roles, miners: [] }));
	const roster = () => ({ peers, miners: genesis.map(({ id }) => ({ miner: id })) });
	const shared = new Map();
	const values = {
		list: () => [...shared.values()],
		publish: ({ schema }, subject, value) => shared.set(subject, { subject, epoch: 0, value: schema.parse(value) }),
	};
	const nodes = {};
	const start = (self, store = new MemoryStore()) => {
		const streams = new MemoryStreams(self, (peer) => nodes[peer].streams);
		const [jobs, gauges, routes, requests] = [[], {}, new Hono(), new WinningLog(clock)];
		const schedule = (_name, _ms, task) => jobs.push(task);
		const node = {
			...{ clock, log, store, roster, values, control: { routes }, stack: new AsyncDisposableStack() },
			metrics: {
				...memoryMetrics(),
				gauge: (name, value, labels) => (gauges[[name, ...Object.values(labels)]] = value),
			},
			core: {
				self,
				members: () => [{}],
				nameOf: String,
				epoch: () => state.seenEpoch ?? chain.head.height,
				longEpochMs: () => EPOCH_MS,
			},
			alarms: new NodeAlarms({ alarm: () => undefined, alarmCleared: () => undefined }),
			tasks: { every: schedule, onChange: schedule, guard: (_name, listener) => listener },
			queries: new Queries({ streams, clock: systemClock }, self, roster),
		};
		const list = () =>
			peers.map((peer) => ({
				...peer,
				self: peer.id === self,
				state: 'up',
				profile: { roles: peer.roles, submits: [] },
			}));
		const blocks = startBlocks(node, { list }, requests, self === 'chain' ? { client, follower } : undefined);
		nodes[self] = { ...node, streams, jobs, gauges, routes, requests, blocks };
	};
	/** Each epoch takes its time, and every node runs its tasks once. */
	const mine = async (epochs, nulls = 0) => {
		for (let i = 0; i < epochs; i++) {
			await devnet.node.mine(i === 0 ? nulls : 0);
			follower.head = await lotus.head();
			clock.advance(Math.max(0, follower.head.timestamp * 1000 - clock.wallMs()));
			for (const job of Object.values(nodes).flatMap(({ jobs }) => jobs)) await job(new AbortController().signal);
		}
	};
	await mine(1);
	for (const name of Object.keys(ROLES)) start(name);
	/** Requests the next epoch's proof at the time at which Lotus does. */
	const ask = async ({ lands = false, afterMs = 10_000, readMs = 100, ms = 4_000, code, randomness } = {}) => {
		const height = chain.head.height + 1;
		randomness ??= draw(drawTag.winningPost, digestOf(beaconEntry(chain.seed, height).data), height, ENTROPY);
		if (lands) chain.winners.set(height, MINER);
		clock.advance(afterMs);
		const prove = async (steps) => {
			clock.advance(ms);
			Object.assign(steps, { sector: 7, readMs, holder: 'store', path: '/disk-7' });
			if (code !== undefined) throw new PosterError(code, 'it failed');
			Object.assign(steps, { prover: 'prover', proofMs: ms - readMs });
		};
		const request = { source: 'lotus', miner: 1000, randomness };
		await nodes.adapter.requests.track(request, new AbortController().signal, prove).catch(() => undefined);
		return height;
	};
	const alarms = () => nodes.chain.alarms.list().map(({ subject, facts }) => ({ subject, ...facts }));
	return { nodes, start, mine, ask, alarms, state, chain, clock, report: (filter = {}) => nodes.other.blocks(filter) };
}

test('every member tells blocks that landed from lost ones and from tests, and names the cause', async (t) => {
	const { nodes, start, mine, ask, alarms, report, clock } = await setUp(t);
	const cases = [
		[{ randomness: 'ff'.repeat(32), code: 'winning-no-prover' }, 'test', null],
		[{ lands: true }, 'included', null],
		[{}, 'lost', 'after-answer'],
		[{ lands: true, code: 'winning-failed' }, 'included', null],
		[{ afterMs: 28_000 }, 'lost', 'caller'],
		[{ lands: true }, 'included', null],
		[{ ms: 23_000, readMs: 19_000 }, 'lost', 'slow'],
		[{ code: 'winning-no-prover' }, 'lost', 'error'],
	];
	const heights = [];
	for (const [request] of cases) {
		heights.push(await ask(request));
		await mine(2);
	}
	assert.equal(report().rows.at(-1).outcome, 'unknown');
	await mine(limits.blockConfirmEpochs);
	assert.deepEqual(
		report().rows.map(({ outcome, cause, epoch }) => [outcome, cause, epoch]),
		cases.map(([, outcome, cause], i) => [outcome, cause, outcome === 'test' ? null : heights[i]]),
	);
	const [slow, failed, ...others] = alarms();
	assert.deepEqual(
		[slow.subject, slow.miner, failed.subject, others],
		[`${MINER} epoch ${heights[6]}`, MINER, `${MINER} epoch ${heights[7]}`, []],
	);
	assert.equal(
		slow.reason,
		'The mesh was too slow: it answered after 23s. Reading sector 7 in /disk-7 on store took 19s.',
	);
	assert.match(failed.reason, /^The mesh failed with winning-no-prover: it failed\./);
	assert.equal(nodes.other.gauges[`poster_miner_blocks,${MINER},lost`], 4);
	const text = renderBlocks(report());
	assert.match(text, /included +100ms +3\.9s +4\.0s +16s +prover +store:\/disk-7/);
	assert.match(text, /The caller asked late\. The mesh answered in 4\.0s, 2\.0s after the block was due\./);
	assert.match(text, /f01000 +3 +4 +0 +20\.9/);
	assert.match(
		blocksCsv(report()).split('\n')[7],
		/,lost,slow,,lotus,adapter,7,store,"\/disk-7",prover,19000,4000,23000,-3000$/,
	);
	const { bars } = blockTrendOf(report());
	const total = (field) => Math.round(bars.reduce((sum, bar) => sum + bar[field], 0));
	assert.deepEqual(['included', 'lost', 'expected'].map(total), [3, 4, 21]);

	const { rows } = report();
	const get = async (query) => (await nodes.other.routes.request(`/blocks?${query}`)).json();
	const part = await get(`miner=${MINER}&sinceWallMs=${rows[1].wallMs}&untilWallMs=${rows[3].wallMs}&limit=2`);
	assert.deepEqual([part.rows, part.requests, part.miners[0].included], [rows.slice(2, 4), 3, 2]);
	nodes.other.routes.onError(({ code }, context) => context.json(code));
	assert.equal(await get('miner=f09'), 'miner-unknown');
	await nodes.other.stack.disposeAsync();
	start('other', nodes.other.store);
	assert.deepEqual((await get('')).rows, rows, 'a restart keeps the rows');
	clock.advance(limits.blockAlarmMs + EPOCH_MS);
	await mine(1);
	assert.deepEqual(alarms(), []);
});

test('a repeated request is one block, a null round is a loss, and a second orphan in a row is a warning', async (t) => {
	const { mine, ask, alarms, report } = await setUp(t);
	await ask({ code: 'winning-failed', ms: 1_000 });
	await ask({ afterMs: 1 });
	await mine(limits.blockConfirmEpochs + 2, 1);
	assert.deepEqual([report().requests, report().miners[0].lost, alarms()], [2, 1, []]);
	await ask();
	await mine(limits.blockConfirmEpochs + 2);
	assert.deepEqual(
		alarms().map(({ severity }) => severity),
		['warning'],
	);
});

test('a request stays unknown while the full node is down, and is then found by the clock', async (t) => {
	const { mine, ask, report, state, chain } = await setUp(t);
	await mine(1);
	Object.assign(state, { isDown: true, seenEpoch: chain.head.height });
	await mine(10);
	const height = await ask({ lands: true });
	await mine(10);
	assert.equal(report().rows[0].outcome, 'unknown');
	state.isDown = false;
	await mine(2);
	assert.deepEqual([report().rows[0].outcome, report().rows[0].epoch], ['included', height]);
});

test('a wrong clock hides no win and blames nobody', async (t) => {
	const { mine, ask, report } = await setUp(t);
	const height = await ask({ afterMs: 3_600_000 });
	await mine(limits.blockConfirmEpochs + 2);
	const [{ epoch, marginMs, cause }] = report().rows;
	assert.deepEqual([epoch, marginMs, cause], [height, null, 'after-answer']);
});

test('forty miners cost two calls per epoch and a win two more, and fee debt gives a warning', async (t) => {
	const { nodes, mine, ask, report, state, chain } = await setUp(t, { miners: 40 });
	await mine(5);
	state.calls.length = 0;
	await ask({ lands: true });
	await mine(limits.blockChanceEpochs);
	assert.deepEqual(
		state.calls.filter((name) => name !== 'miningBase'),
		['winningRandomness', 'blockMiners'],
	);
	assert.equal(state.calls.length, 42);
	chain.amend(setFeeDebt('f01001', 10n ** 30n));
	await mine(limits.blockChanceEpochs + 3);
	assert.match(
		renderBlocks(report({ miner: 'f01001' })),
		/Warning: f01001 is not eligible for blocks\. It has fee debt\./,
	);
	assert.equal(nodes.other.gauges['poster_miner_eligible,f01001'], 0);
});

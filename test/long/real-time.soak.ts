/**
 * `npm run soak`: three node processes run a whole deadline at mainnet's 30 s epochs, and prove the next deadline after
 * the idle time between the two. It takes about 50 minutes, so `npm test` does not run it.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import type { MemberPlan } from '../../src/cli/demo/mesh-homes.ts';
import { epochsOf, MeshBench, PATIENCE_MS } from '../support/mesh-bench.ts';
import { until } from '../support/until.ts';

const MINER = 1100;
const EPOCH_MS = 30_000;
/** Node's `fetch` ends a response that is idle for this long. */
const FETCH_IDLE_MS = 300_000;
const FAILURE_COUNTERS = [
	'poster_mesh_disconnects_total',
	'poster_mesh_bans_total',
	'poster_stream_failures_total',
	'poster_chain_head_subscriptions_lost_total',
	'poster_chain_call_failures_total',
	'poster_alarms_total',
];

test('a mesh proves two deadlines at 30 s epochs and loses no connection while idle', async (t) => {
	const bench = await MeshBench.start(t, [{ id: MINER, deadlines: { 1: [0, 1], 2: [2, 3] } }], EPOCH_MS);
	const { cluster } = bench;
	const { dir, url } = cluster.chain.started;
	const submitter = {
		chain: { url, token_file: join(dir, 'token-write') },
		submitter: { miners: [{ miner: `f0${MINER}`, wallet: join(dir, `key-f0${MINER}`) }] },
	};
	const storage = { paths: [await bench.storage('storage', { [MINER]: [0, 1, 2, 3] })] };
	const prover = { prover: { slots: 1 } };
	const members: MemberPlan[] = [
		{ name: 'chain', example: 'chain-submitter', roles: ['chain', 'submitter'], config: submitter },
		{ name: 'storage', example: 'storage', roles: ['storage'], config: { storage } },
		{ name: 'prover', example: 'prover', roles: ['prover'], slots: 1, config: prover },
	];
	const names = members.map(({ name }) => name);
	await bench.createMesh(bench.mesh(members));
	await cluster.startNodes(['chain'], []);
	await cluster.startNodes(['storage', 'prover'], cluster.node('chain').addresses);
	await cluster.untilConnected(names, PATIENCE_MS);
	const failures = () =>
		Promise.all(
			names.flatMap((name) =>
				FAILURE_COUNTERS.map(async (metric) => `${name} ${metric} ${await bench.metric(name, metric)}`),
			),
		);
	const failuresAtStart = await failures();

	const startedMs = Date.now();
	const epochs = epochsOf(2).close - (await cluster.chain.height());
	await cluster.chain.call('Devnet.Resume');
	const confirmed = () => bench.events.filter(({ node, type }) => node === 'chain' && type === 'done').length;
	await until('both proofs are confirmed', () => confirmed() === 2, epochs * EPOCH_MS, EPOCH_MS / 6);
	for (const { node, type, wallMs, facts } of bench.events.filter((event) => event.type !== 'progress')) {
		t.diagnostic(`${Math.round((wallMs - startedMs) / 1000)} s: ${node} ${type} ${facts['reason'] ?? facts['code']}`);
	}

	await bench.rule(t, 'no connection or call failed and no alarm was raised', async () => {
		assert.deepEqual(await failures(), failuresAtStart);
	});
	await bench.rule(t, 'every event stream delivered again after a long idle period', () => {
		for (const name of names) {
			const times = bench.events.filter(({ node }) => node === name).map(({ wallMs }) => wallMs);
			const idleMs = Math.max(...times.map((ms, i) => ms - (times[i - 1] ?? startedMs)));
			t.diagnostic(`${name}: longest gap between events ${Math.round(idleMs / 1000)} s`);
			assert.equal(cluster.node(name).died, undefined);
			assert.ok(idleMs > FETCH_IDLE_MS, name);
		}
	});
	await bench.rule(t, 'each partition was paid for once and survives a dispute', async () => {
		await bench.closed('chain', 2, 1);
		for (const deadline of [1, 2]) await bench.assertProven(MINER, deadline, 1);
		assert.deepEqual(await bench.faults(MINER), []);
	});
	bench.finish();
});

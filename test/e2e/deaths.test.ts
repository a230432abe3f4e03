/**
 * The ends of real processes: a submitter that is killed between signing and pushing, a drain, and two signals. The demo
 * covers the kill of a prover.
 */
import assert from 'node:assert/strict';
import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { limits } from '../../src/domain/limits.ts';
import { cli } from '../support/cli.ts';
import { FullNodeProxy } from '../support/fakes/full-node-proxy.ts';
import { epochsOf, MeshBench, PATIENCE_MS } from '../support/mesh-bench.ts';

const MINER = 1100;
const WINDOW_2KIB = 10;
/** One sector per page: too large for a HOLD, and more pages than `limits.holdingsPages`. */
const SCATTERED = { from: 1_002, step: 70_000, count: 10_000 };
const SUBMITTERS = ['chain-1', 'chain-2'];

test('a deadline lands although its submitter is killed, and the other nodes stop when they are told to', async (t) => {
	const bench = await MeshBench.startWithStandIn(t, [{ id: MINER, deadlines: { 1: [0, 1] } }]);
	const { cluster } = bench;
	const path = await bench.storage('disk', { [MINER]: [0, 1] });
	await scatter(path);
	const pushers = new Set<string>();
	let holdsPushes = true;
	const submitter = async (name: string) => {
		const proxy = await FullNodeProxy.open(cluster.chain.started.url, () => pushers.add(name) && holdsPushes);
		t.after(() => proxy.close());
		return { name, example: 'chain-submitter', roles: ['chain', 'submitter'], config: bench.chainConfig(proxy.url) };
	};
	const members = [
		{ name: 'storage', example: 'storage', roles: ['storage'], config: { storage: { paths: [path] } } },
		{ name: 'prover', example: 'prover', roles: ['prover'], slots: 1, config: bench.standInConfig() },
		...(await Promise.all(SUBMITTERS.map(submitter))),
	];
	await bench.createMesh(bench.mesh(members, { rehearsal: { enabled: false } }));
	const [storage, prover] = ['storage', 'prover'].map((name) => cluster.node(name));
	await cluster.startNodes(['storage'], []);
	await cluster.startNodes(['prover', ...SUBMITTERS], storage.addresses);
	await cluster.untilConnected(['storage', 'prover', ...SUBMITTERS], PATIENCE_MS);
	await bench.metricAtLeast('storage', 'poster_directory_provided_total', 1);

	await bench.rule(t, 'sectors that only the DHT lists are found and proven', async () => {
		assert.ok((await storage.status()).alarms.some(({ code }) => code === 'holdings-too-large'));
		for (const name of SUBMITTERS) await bench.proven(name, 1, 1);
	});

	await bench.rule(t, 'a submitter killed between signing and sending holds nothing up', async () => {
		// The chain stays at the first submitter's turn until that submitter is dead.
		await bench.mineTo(epochsOf(1).open + limits.submitDelayEpochs);
		const { node: victim } = await bench.event(
			'a submitter sends what it signed',
			({ type, node, facts }) => type === 'push' && facts['reason'] === 'signed' && pushers.has(node),
		);
		await cluster.node(victim).kill();
		holdsPushes = false;
		await bench.closed(
			SUBMITTERS.find((name) => name !== victim),
			1,
			1,
		);
		await bench.assertProven(MINER, 1, 1);
	});

	await bench.rule(t, 'a second signal stops a node while a request is open', async () => {
		await bench.holdProofs();
		const sectors = bench.sealedOf(MINER).sectors.map(({ number, commR }) => ({ number, commR }));
		const request = { miner: MINER, proofType: WINDOW_2KIB, randomness: '01'.repeat(32), sectors };
		const failed = assert.rejects(prover.control.post('/window-post', request, PATIENCE_MS));
		await bench.waitFor('the request is open', async () =>
			(await prover.claims()).claims.some(({ kind, why }) => kind === 'request' && why === 'own'),
		);
		prover.process.kill('SIGTERM');
		// A running node refuses this request for its miner instead.
		const refusal = () => prover.control.post('/window-post', { ...request, miner: 7 }).catch(({ code }) => code);
		await bench.waitFor('the node refuses calls', async () => (await refusal()) === 'node-stopped');
		prover.process.kill('SIGTERM');
		assert.equal((await prover.process.exited).code, 0);
		await failed;
	});

	await bench.rule(t, '`stop --drain` ends the process', async () => {
		assert.match((await cli('stop', '--drain', '--home', storage.home.paths.root)).stdout, /has stopped/);
		assert.equal((await storage.process.exited).code, 0);
	});
	bench.finish();
});

/** Adds many sector names that link to one sector's files. */
async function scatter(storage: string): Promise<void> {
	const { from, step, count } = SCATTERED;
	const numbers = Array.from({ length: count }, (_, i) => from + i * step);
	for (const kind of ['sealed', 'cache'])
		await Promise.all(
			numbers.map((number) => symlink(`s-t0${MINER}-0`, join(storage, kind, `s-t0${MINER}-${number}`))),
		);
}

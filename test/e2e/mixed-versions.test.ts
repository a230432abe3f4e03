/** Nodes of earlier releases prove a deadline in one mesh with current nodes. All use the current native worker. */
import assert from 'node:assert/strict';
import { linkSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { MemberPlan } from '../../src/cli/demo/mesh-homes.ts';
import { actorId } from '../../src/domain/ids.ts';
import { openStore } from '../../src/io/level/store.ts';
import { CLI_MAIN } from '../support/cli.ts';
import { epochsOf, MeshBench, PATIENCE_MS, SETTLE_EPOCHS } from '../support/mesh-bench.ts';
import { releasedSource } from '../support/released-source.ts';
import { SWEPT, sweep } from '../support/sweep.ts';

/**
 * Each mesh has two releases, because the nodes of all releases would overload two cores. The tests run the first mesh,
 * with the oldest release and the latest, and the gate runs them all.
 */
const MESHES = [
	['0.1', '0.14'],
	['0.2', '0.10'],
	['0.5', '0.9'],
	['0.6', '0.8'],
	['0.7', '0.11'],
	['0.12', '0.13'],
] as const;

/** Only the current prover serves this miner. Each release's server has one of its sectors, and the last is current. */
const NEW_MINER = 1100;
const DEADLINE = 1;
const partitionsOf = ({ deadlines }) => Math.ceil(deadlines[DEADLINE].length / 2);

for (const versions of sweep(1, MESHES)) {
	// Each release has a prover, and a server with the other roles. The prover serves one miner, whose sector 0 is on
	// that server and whose sector 1 is on the current storage node.
	const releases = versions.map((version, i) => ({
		...releasedSource(version),
		miner: 1101 + i,
		prover: `prover-${version}`,
		server: `server-${version}`,
	}));
	const skip = releases.find(({ skip }) => skip)?.skip;
	test(`a mesh of current nodes and nodes of ${versions.join(' and ')}`, { ...SWEPT, skip }, (t) =>
		proveTogether(t, releases),
	);
}

async function proveTogether(t, releases) {
	const miners = [
		{ id: NEW_MINER, deadlines: { [DEADLINE]: [...releases.keys(), releases.length] } },
		...releases.map(({ miner }) => ({ id: miner, deadlines: { [DEADLINE]: [0, 1] } })),
	];
	const partitions = miners.reduce((sum, miner) => sum + partitionsOf(miner), 0);
	const bench = await MeshBench.startWithStandIn(t, miners);
	const { cluster } = bench;
	const mains = new Map<string, string>();
	for (const { version, extract, prover, server } of releases) {
		const main = join(extract(join(bench.folder, version)), 'cli/main.ts');
		mains.set(prover, main).set(server, main);
	}
	await bench.createMesh(bench.mesh(await members(bench, releases)));
	const names: string[] = [];
	const start = async (...added: readonly string[]) => {
		const peers = names.flatMap((name) => cluster.node(name).addresses).flatMap((address) => ['--bootstrap', address]);
		for (const name of added) {
			const node = cluster.node(name);
			const main = mains.get(name) ?? CLI_MAIN;
			const command = [process.execPath, main, 'start', '--json', '--home', node.home.paths.root, ...peers] as const;
			await node.runs(await cluster.processes.start(name, command, { ...process.env, POSTER_NATIVE: bench.native }));
			peers.push('--bootstrap', String(node.addresses[0]));
			names.push(name);
		}
		await cluster.untilConnected(names, PATIENCE_MS);
	};
	await start(...releases.map(({ prover }) => prover), 'new-storage');
	await bench.metricAtLeast('new-storage', 'poster_directory_provided_total', 1);
	// Pages wait for the first epoch, so they are gossiped while the old provers are connected.
	await start(...releases.map(({ server }) => server));
	// These nodes missed that gossip and depend on anti-entropy.
	await start('new-prover', 'new-chain');
	await bench.confirmed('new-chain', DEADLINE, partitions);
	for (const { server } of releases) {
		const hasConfirmed = async () => {
			const { claims } = await cluster.node(server).claims();
			return claims.filter(({ kind, phase }) => kind === 'post' && phase === 'done').length === partitions;
		};
		await bench.mineUntil(`${server} has confirmed the deadline`, hasConfirmed, epochsOf(DEADLINE).close);
	}
	await bench.mineTo(epochsOf(DEADLINE).close + SETTLE_EPOCHS);

	await bench.rule(t, 'no node refuses a statement or penalizes a peer', async () => {
		for (const name of names) {
			// Not `died`: release 0.1 sends no keep-alive, so its idle event stream ends after five minutes.
			assert.ok(cluster.node(name).running, name);
			assert.ok((await bench.metric(name, 'poster_gossip_received_total', /accept/)) > 0, name);
			for (const metric of ['poster_statements_refused_total', 'poster_mesh_garbage_total', 'poster_mesh_bans_total']) {
				assert.equal(await bench.metric(name, metric), 0, `${metric} of ${name}`);
			}
		}
	});
	await Promise.all(names.map((name) => cluster.node(name).stop()));
	await bench.rule(t, 'provers of every version prove every sector', async () => {
		for (const miner of miners) {
			await bench.assertProven(miner.id, DEADLINE, partitionsOf(miner));
			assert.deepEqual(await bench.faults(miner.id), []);
		}
	});
	await bench.rule(
		t,
		'nodes after release 0.1 get pages, and all nodes get the holdings that fit in a HOLD',
		async () => {
			const author = cluster.node('new-storage').home.identity.id;
			const storedBy = async (name: string, miner: number) => {
				const { paths, identity } = cluster.node(name).home;
				const store = await openStore(paths.store, identity.id);
				const keys = await Array.fromAsync(store.entries(''), ([key]) => key);
				await store.close();
				return [`h/${author}/${miner}`, `ext/${author}/holdings/${NEW_MINER}/0`].map((key) => keys.includes(key));
			};
			for (const { prover, miner, version } of releases) {
				assert.deepEqual(await storedBy('new-prover', miner), [true, true]);
				assert.deepEqual(await storedBy(prover, miner), [true, version !== '0.1'], prover);
			}
		},
	);
	bench.finish();
}

/** Links 40,000 more sector numbers to one real sector. They encode to 35 KB, which is too large for a HOLD. */
function addScatteredSectors(storage: string, real: number) {
	for (const kind of ['sealed', 'cache']) {
		const path = (i: number) => join(storage, kind, `s-t0${NEW_MINER}-${real + 3 * i}`);
		symlinkSync(path(0), path(1));
		for (let i = 2; i <= 40_000; i++) linkSync(path(1), path(i));
	}
}

async function members(bench: MeshBench, releases): Promise<MemberPlan[]> {
	const prover = (name: string, miner: number): MemberPlan => ({
		name,
		example: 'prover',
		roles: ['prover'],
		slots: 1,
		miners: [actorId(miner)],
		config: bench.standInConfig(),
	});
	const { chain, submitter } = bench.chainConfig();
	const servers = releases.map(async ({ server, miner }, i): Promise<MemberPlan> => {
		const paths = [await bench.storage(server, { [miner]: [0], [NEW_MINER]: [i] })];
		// The example lists `wallets`, which releases 0.1 and 0.2 do not know.
		const config = { chain, submitter: { ...submitter, wallets: null }, storage: { paths } };
		return { name: server, example: 'chain-submitter', roles: ['chain', 'submitter', 'storage'], config };
	});
	const holdings = { ...Object.fromEntries(releases.map(({ miner }) => [miner, [1]])), [NEW_MINER]: [releases.length] };
	const path = await bench.storage('new-storage', holdings);
	addScatteredSectors(path, releases.length);
	return [
		{ name: 'new-chain', example: 'chain-submitter', roles: ['chain', 'submitter'], config: { chain, submitter } },
		{ name: 'new-storage', example: 'storage', roles: ['storage'], config: { storage: { paths: [path] } } },
		prover('new-prover', NEW_MINER),
		...releases.map((release) => prover(release.prover, release.miner)),
		...(await Promise.all(servers)),
	];
}

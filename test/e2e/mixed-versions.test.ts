/** Nodes of release 0.17 prove a deadline in one mesh with current nodes. All use the current native worker. */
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

const RELEASE = releasedSource('0.17');
/** Only the current prover serves this miner, and only the released prover the other. Both storage nodes have a sector of each. */
const NEW_MINER = 1100;
const OLD_MINER = 1101;
const DEADLINE = 1;
const MINERS = [NEW_MINER, OLD_MINER].map((id) => ({ id, deadlines: { [DEADLINE]: [0, 1] } }));

test('a mesh of current nodes and nodes of 0.17', { skip: RELEASE.skip }, async (t) => {
	const bench = await MeshBench.startWithStandIn(t, MINERS);
	const { cluster } = bench;
	const releasedMain = join(RELEASE.extract(join(bench.folder, 'release')), 'cli/main.ts');
	await bench.createMesh(bench.mesh(await members(bench)));
	const names: string[] = [];
	const start = async (...added: readonly string[]) => {
		const peers = names.flatMap((name) => cluster.node(name).addresses).flatMap((address) => ['--bootstrap', address]);
		for (const name of added) {
			const node = cluster.node(name);
			const main = name.startsWith('old-') ? releasedMain : CLI_MAIN;
			const command = [process.execPath, main, 'start', '--json', '--home', node.home.paths.root, ...peers] as const;
			await node.runs(await cluster.processes.start(name, command, { ...process.env, POSTER_NATIVE: bench.native }));
			peers.push('--bootstrap', String(node.addresses[0]));
			names.push(name);
		}
		await cluster.untilConnected(names, PATIENCE_MS);
	};
	await start('old-prover', 'new-storage');
	await bench.metricAtLeast('new-storage', 'poster_directory_provided_total', 1);
	// Pages wait for the first epoch, so they are gossiped while the old prover is connected.
	await start('old-server');
	// These nodes missed that gossip and depend on anti-entropy.
	await start('new-prover', 'new-chain');
	await bench.confirmed('new-chain', DEADLINE, MINERS.length);
	const hasConfirmed = async () => {
		const { claims } = await cluster.node('old-server').claims();
		return claims.filter(({ kind, phase }) => kind === 'post' && phase === 'done').length === MINERS.length;
	};
	await bench.mineUntil('old-server has confirmed the deadline', hasConfirmed, epochsOf(DEADLINE).close);
	await bench.mineTo(epochsOf(DEADLINE).close + SETTLE_EPOCHS);

	await bench.rule(t, 'no node refuses a statement or penalizes a peer', async () => {
		for (const name of names) {
			assert.ok(cluster.node(name).running, name);
			assert.ok((await bench.metric(name, 'poster_gossip_received_total', /accept/)) > 0, name);
			for (const metric of ['poster_statements_refused_total', 'poster_mesh_garbage_total', 'poster_mesh_bans_total']) {
				assert.equal(await bench.metric(name, metric), 0, `${metric} of ${name}`);
			}
		}
	});
	await bench.rule(t, 'both releases read every profile and inventory, and see no fault of a member', async () => {
		for (const name of ['old-server', 'new-chain']) {
			const { control } = cluster.node(name);
			const { nodes } = await control.get('/nodes');
			assert.deepEqual(
				nodes.filter(({ version }) => version === null),
				[],
				name,
			);
			const { miners, meshAlarms } = await control.get('/status');
			assert.deepEqual(
				miners.map(({ live, noHolder }) => [live, noHolder]),
				[
					[2, 0],
					[2, 0],
				],
				name,
			);
			assert.deepEqual(
				meshAlarms.filter(({ component }) => component === 'member'),
				[],
				name,
			);
		}
	});
	await Promise.all(names.map((name) => cluster.node(name).stop()));
	await bench.rule(t, 'provers of both releases prove every sector', async () => {
		for (const miner of MINERS) {
			await bench.assertProven(miner.id, DEADLINE, 1);
			assert.deepEqual(await bench.faults(miner.id), []);
		}
	});
	await bench.rule(t, 'provers of both releases get holdings in a HOLD and in pages', async () => {
		const author = cluster.node('new-storage').home.identity.id;
		for (const name of ['new-prover', 'old-prover']) {
			const { paths, identity } = cluster.node(name).home;
			const store = await openStore(paths.store, identity.id);
			const keys = await Array.fromAsync(store.entries(''), ([key]) => key);
			await store.close();
			for (const key of [`h/${author}/${OLD_MINER}`, `ext/${author}/holdings/${NEW_MINER}/0`])
				assert.ok(keys.includes(key), `${name} lacks ${key}`);
		}
	});
	bench.finish();
});

/** Links 40,000 more sector numbers to one real sector. They encode to 35 KB, which is too large for a HOLD. */
function addScatteredSectors(storage: string, real: number) {
	for (const kind of ['sealed', 'cache']) {
		const path = (i: number) => join(storage, kind, `s-t0${NEW_MINER}-${real + 3 * i}`);
		symlinkSync(path(0), path(1));
		for (let i = 2; i <= 40_000; i++) linkSync(path(1), path(i));
	}
}

async function members(bench: MeshBench): Promise<MemberPlan[]> {
	const prover = (name: string, miner: number): MemberPlan => ({
		name,
		example: 'prover',
		roles: ['prover'],
		slots: 1,
		miners: [actorId(miner)],
		config: bench.standInConfig(),
	});
	const { chain, submitter } = bench.chainConfig();
	const oldPath = await bench.storage('old-server', { [OLD_MINER]: [0], [NEW_MINER]: [0] });
	const path = await bench.storage('new-storage', { [OLD_MINER]: [1], [NEW_MINER]: [1] });
	addScatteredSectors(path, 1);
	const server = { chain, submitter, storage: { paths: [oldPath] } };
	return [
		{ name: 'new-chain', example: 'chain-submitter', roles: ['chain', 'submitter'], config: { chain, submitter } },
		{ name: 'new-storage', example: 'storage', roles: ['storage'], config: { storage: { paths: [path] } } },
		{ name: 'old-server', example: 'chain-submitter', roles: ['chain', 'submitter', 'storage'], config: server },
		prover('new-prover', NEW_MINER),
		prover('old-prover', OLD_MINER),
	];
}

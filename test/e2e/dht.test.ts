/**
 * Real processes find their holders through the DHT alone. `npm run rehearsal -- --machines 48` does the same in a
 * mesh whose provers are not connected to every holder.
 */
import assert from 'node:assert/strict';
import { mkdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { addressFile } from '../../src/node/base/home/address-file.ts';
import { cli } from '../support/cli.ts';
import { MeshBench, PATIENCE_MS } from '../support/mesh-bench.ts';
import { LONG } from '../support/sweep.ts';
import { withholdOption } from '../support/withhold-holdings.ts';

const MINER = 1100;
const SECTORS = [0, 1, 2, 3, 4, 5];

test('without gossiped holdings, a prover streams from the holders that it found in the DHT', LONG, async (t) => {
	const bench = await MeshBench.startWithStandIn(t, [{ id: MINER, deadlines: { 1: [0, 1], 3: [2, 3], 5: [4, 5] } }]);
	const { cluster } = bench;
	const oldPath = await bench.storage('old', { [MINER]: SECTORS });
	const newPath = join(bench.folder, 'storage', 'new');
	await mkdir(newPath);
	const storage = (name, path) => ({
		name,
		example: 'storage',
		roles: ['storage'],
		config: { storage: { paths: [path] } },
	});
	const config = { ...bench.chainConfig(), ...bench.standInConfig() };
	const members = [
		{ name: 'bootstrap', example: 'bootstrap', roles: ['bootstrap'] },
		{ name: 'prover', example: 'chain-submitter', roles: ['chain', 'submitter', 'prover'], slots: 1, config },
		storage('old', oldPath),
		storage('new', newPath),
	];
	await bench.createMesh(bench.mesh(members, { rehearsal: { enabled: false } }));
	const [bootstrap, prover, old] = ['bootstrap', 'prover', 'old'].map((name) => cluster.node(name));
	process.env['NODE_OPTIONS'] = `${process.env['NODE_OPTIONS'] ?? ''} ${withholdOption('at-once')}`;

	const untilFound = () => bench.metricAtLeast('prover', 'poster_directory_lookups_total{result="found"}', 1);
	const proveFrom = async (holder: string, deadline: number) => {
		await bench.proven('prover', deadline, 1);
		const { claims } = await prover.control.get('/claims', { detail: true });
		const { detail } = claims.find((row) => row.deadline === deadline);
		assert.deepEqual(
			detail.log.flatMap((attempt) => attempt.holders.map(({ name, found }) => [name, found])),
			[[holder, 'dht']],
		);
		await bench.closed('prover', deadline, 1);
		await bench.assertProven(MINER, deadline, 1);
		assert.deepEqual(await bench.faults(MINER), []);
	};

	await bench.rule(t, 'among three members', async () => {
		await cluster.startNodes(['bootstrap'], []);
		await cluster.startNodes(['prover', 'old'], bootstrap.addresses);
		await cluster.untilConnected(['bootstrap', 'prover', 'old'], PATIENCE_MS);
		await untilFound();
		await proveFrom('old', 1);
		const { stdout } = await cli('claims', '--all', '--detail', '--home', prover.home.paths.root);
		assert.match(stdout, /proven .* old \(found in the DHT\)/);
	});

	await bench.rule(t, 'after the death of the bootstrap node, and of every other copy of the record', async () => {
		// A node saves its peers' addresses every few seconds. The prover restarts on a new port, so nobody can dial it.
		await bench.waitFor("the prover has saved the holder's address", async () => {
			const saved = await addressFile(prover.home.paths.knownAddresses).read();
			return saved.some((address) => old.addresses.includes(address));
		});
		await Promise.all([bootstrap.kill(), prover.kill()]);
		await cluster.startNodes(['prover'], bootstrap.addresses);
		await untilFound();
		await proveFrom('old', 3);
	});

	await bench.rule(t, 'after the sectors have moved to a new node, while the DHT still names the old one', async () => {
		for (const kind of ['sealed', 'cache']) {
			await rename(join(oldPath, kind), join(newPath, kind));
			await mkdir(join(oldPath, kind));
		}
		await cluster.startNodes(['new'], old.addresses);
		await bench.event('a lookup finds both', ({ type, facts }) => type === 'lookup' && facts['holders'] === 2);
		await proveFrom('new', 5);
	});
	bench.finish();
});

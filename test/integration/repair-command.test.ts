/** `sectors repair` with real sectors, the real worker and a running mesh. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { cp, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { PAuxStore } from '../../src/node/operations/repair/p-aux-store.ts';
import { residentCli as cli } from '../support/cli.ts';
import { epochsOf, MeshBench, PATIENCE_MS } from '../support/mesh-bench.ts';

const MINER = 1100;
const ADDRESS = `f0${MINER}`;
const TREE = 'sc-02-data-tree-r-last.dat';
/** Its cutoff is close enough for automatic recovery to be due from the start. */
const DEADLINE = 4;

test('sectors repair rebuilds caches, and the mesh restores their power', async (t) => {
	const bench = await MeshBench.startWithStandIn(t, [{ id: MINER, deadlines: { [DEADLINE]: [0, 1], 30: [2, 3, 4] } }]);
	const { cluster } = bench;
	const path = await bench.storage('storage', { [MINER]: [0, 1, 2, 3] });
	const otherPath = await bench.storage('other', { [MINER]: [4] });
	const cache = (sector, root = path) => join(root, 'cache', `s-t0${MINER}-${sector}`);
	const original = (sector, name) => readFile(join(cache(sector, bench.sealedOf(MINER).dir), name));
	await bench.createMesh(
		bench.mesh([
			{ name: 'storage', example: 'storage', roles: ['storage'], config: { storage: { paths: [path] } } },
			{
				name: 'other',
				example: 'chain-submitter',
				roles: ['chain', 'submitter', 'prover', 'storage'],
				slots: 1,
				config: { ...bench.chainConfig(), ...bench.standInConfig(), storage: { paths: [otherPath] } },
			},
		]),
	);
	const home = cluster.node('storage').home.paths.root;
	const repair = (...args) => cli('sectors', 'repair', '--home', home, ...args);
	const report = async (...args) => {
		const { code, stdout } = await repair('--json', ...args);
		return { code, ...JSON.parse(stdout) };
	};
	const copies = new PAuxStore(join(home, 'p-aux'));

	await bench.rule(t, 'a node copies each p_aux before any proof', async () => {
		await cluster.startNodes(['storage'], []);
		await bench.waitFor('the copies', async () => (await copies.get(MINER, 0)) !== undefined);
		assert.deepEqual(await copies.get(MINER, 0), await original(0, 'p_aux'));
	});
	await rm(cache(0), { recursive: true });
	await writeFile(join(cache(1), TREE), Buffer.alloc(32, 1));
	await cluster.chain.call('Devnet.FaultSectors', [ADDRESS, [0, 2]]);
	await cluster.chain.call('Devnet.Mine', [2, 0]);
	await cluster.startNodes(['other'], cluster.node('storage').addresses);
	await cluster.untilConnected(['storage', 'other'], PATIENCE_MS);
	await bench.waitFor('the chain node knows the holders', async () => {
		const { stdout } = await cli('sectors', '1', '4', '--home', home, '--json');
		return JSON.parse(stdout).miners?.[0].sectors.every(({ holders }) => holders.length > 0) === true;
	});

	await bench.rule(t, '--out leaves storage unchanged', async () => {
		const out = join(bench.folder, 'out');
		const { code, stdout } = await repair('0', '--out', out);
		assert.equal(code, 0, stdout);
		assert.match(stdout, /Storage is unchanged/);
		assert.deepEqual(await readFile(join(cache(0, out), TREE)), await original(0, TREE));
		assert.equal(existsSync(cache(0)), false);
	});
	await bench.rule(t, 'without numbers, it repairs the bad sectors of this node', async () => {
		const { code, sectors } = await report();
		assert.deepEqual(
			sectors.map(({ sector, status, written }) => [sector, status, written]),
			[
				[0, 'repaired', ['t_aux', TREE, 'p_aux']],
				[1, 'repaired', ['t_aux', TREE]],
			],
		);
		assert.equal(code, 0);
		for (const sector of [0, 1]) {
			assert.deepEqual(await readFile(join(cache(sector), TREE)), await original(sector, TREE));
		}
		assert.deepEqual(await readFile(join(sectors[1].kept, TREE)), Buffer.alloc(32, 1));
	});
	await bench.rule(t, 'each sector that cannot be repaired gets its own error', async () => {
		const replica = join('sealed', `s-t0${MINER}-3`);
		await writeFile(join(path, replica), Buffer.alloc(2048, 1));
		const { code, sectors } = await report('2', '3,4', '99');
		await cp(join(bench.sealedOf(MINER).dir, replica), join(path, replica));
		assert.deepEqual(
			sectors.map(({ status, error }) => error?.code ?? status),
			['intact', 'repair-replica-damaged', 'repair-other-node', 'repair-unknown-sector'],
		);
		assert.match(sectors[1].error.message, /^sector 3 cannot be repaired/);
		assert.match(sectors[2].error.advice, /is on other\. Run `poster-node sectors repair 4 --miner f01100` there/);
		assert.equal(code, 1);
	});
	await bench.rule(t, 'the power returns without a restart or a further command', async () => {
		assert.deepEqual(await bench.faults(MINER), [0, 1]);
		const recovering = async () => String(await cluster.chain.call('Filecoin.StateMinerRecoveries', [ADDRESS, null]));
		await bench.mineUntil('the declaration', async () => (await recovering()) === '0,2', epochsOf(DEADLINE).open - 72);
		await bench.closed('other', DEADLINE, 1);
		assert.deepEqual(await bench.faults(MINER), []);
	});
	bench.finish();
});

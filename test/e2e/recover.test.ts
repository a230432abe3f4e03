import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { cli } from '../support/cli.ts';
import { epochsOf, MeshBench, PATIENCE_MS } from '../support/mesh-bench.ts';

const MINER = 1100;
const ADDRESS = `f0${MINER}`;
const START = epochsOf(1).open;

test('faulty sectors are declared by command and automatically', async (t) => {
	// The cutoff of deadline 6 is 230 epochs away, so automatic recovery is due from the start.
	const bench = await MeshBench.start(t, [{ id: MINER, deadlines: { 1: [2, 3], 6: [0, 1] } }], undefined, {
		startEpoch: START,
	});
	const { cluster } = bench;
	const { chain } = cluster;
	const path = await bench.storage('storage', { [MINER]: [0, 1, 2, 3] });
	const replica = join(path, 'sealed', `s-t0${MINER}-1`);
	const original = await readFile(replica);
	await writeFile(replica, Buffer.alloc(original.length, 1));
	const submitter = (name, config) => ({
		name,
		example: 'chain-submitter',
		roles: ['chain', 'submitter'],
		config: { ...bench.chainConfig(), ...config },
	});
	await bench.createMesh(
		bench.mesh([
			{ name: 'storage', example: 'storage', roles: ['storage'], config: { storage: { paths: [path] } } },
			submitter('manual', { recovery: { enabled: false } }),
			submitter('automatic', {}),
		]),
	);
	await chain.call('Devnet.FaultSectors', [ADDRESS, [0, 4]]);
	await chain.call('Devnet.SetFeeDebt', [ADDRESS, String(25n * 10n ** 17n)]);
	await chain.call('Devnet.Mine', [2, 0]);
	await cluster.startNodes(['storage'], []);
	await cluster.startNodes(['manual'], cluster.node('storage').addresses);
	await cluster.untilConnected(['storage', 'manual'], PATIENCE_MS);
	const recover = (...args) => cli('recover', '--home', cluster.node('storage').home.paths.root, ...args);
	const debt = async () =>
		(await cluster.node('manual').status()).alarms.find(({ code }) => code === 'fee-debt')?.facts.debtFil;
	const recovering = async () => String(await chain.call('Filecoin.StateMinerRecoveries', [ADDRESS, null]));

	await bench.rule(t, 'fee debt is reported with its amount until it is paid', async () => {
		await bench.waitFor('the alarm', async () => (await debt()) === '2.5');
		assert.equal(JSON.parse((await recover('--json')).stdout).error.code, 'recover-fee-debt');
		await chain.call('Devnet.SetBalance', [ADDRESS, String(10n ** 19n)]);
		await bench.mineUntil('the alarm clears', async () => (await debt()) === undefined, START + 10);
	});
	await bench.rule(t, 'recover declares the good sector and names the bad one', async () => {
		const later = (await chain.height()) + 5;
		await bench.mineUntil('five epochs pass', async () => (await chain.height()) >= later, later);
		assert.equal((await chain.stats()).recoveries.declared, 0, 'automatic recovery is off');
		const { code, stdout, stderr } = await bench.mineDuring('the command ends', recover('0', '1'), START + 100);
		assert.equal(code, 1, stderr);
		assert.match(stdout, /1 of 2 faulty sectors are declared.*Sector 1 on storage.*corrupt/s);
		assert.equal(await recovering(), '0,1');
	});
	await bench.rule(t, 'a submitter with the default config declares the repaired sector', async () => {
		await writeFile(replica, original);
		await cluster.startNodes(['automatic'], cluster.node('storage').addresses);
		await bench.mineUntil('the declaration', async () => (await recovering()) === '0,2', START + 200);
		assert.deepEqual((await chain.stats()).recoveries, { declared: 2, repeated: 0, failed: 0 });
	});
	bench.finish();
});

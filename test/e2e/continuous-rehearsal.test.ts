/** The rehearsal finds faults between deadlines, names their causes, and clears after a repair without a restart. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cp, mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { parameterFiles } from '../../src/domain/parameters.ts';
import { cli } from '../support/cli.ts';
import { freePort } from '../support/free-port.ts';
import { MeshBench } from '../support/mesh-bench.ts';

const MINER = 1450;
const FAST = { epoch_ms: 500, rehearsal: { interval_epochs: 2 } };
const CODES = ['storage-unreachable', 'spool-unusable', 'params-unusable', 'rehearsal-failed'];

/** A node's only announced address, which turns connections away while `isOpen` is false. */
async function firewall(t: TestContext) {
	const port = await freePort();
	const gate = { isOpen: false };
	const server = createServer((socket) => {
		if (!gate.isOpen) return void socket.destroy();
		const inner = connect(port, '127.0.0.1');
		socket.on('error', () => inner.destroy()).pipe(inner);
		inner.on('error', () => socket.destroy()).pipe(socket);
	}).listen(0, '127.0.0.1');
	await once(server, 'listening');
	t.after(() => void server.close());
	const address = (number: number) => [`/ip4/127.0.0.1/tcp/${number}`];
	return Object.assign(gate, { network: { listen: address(port), announce: address(server.address().port) } });
}

function alarmsOf(bench: MeshBench, name: string) {
	const find = async (code: string) =>
		(await bench.cluster.node(name).status()).alarms.find((alarm) => alarm.code === code);
	return {
		async raised(code: string, reason: RegExp) {
			await bench.waitFor(`${code}: ${reason}`, async () => reason.test(String((await find(code))?.facts['reason'])));
			return find(code);
		},
		cleared: (code: string) => bench.waitFor(`${code} clears`, async () => (await find(code)) === undefined),
	};
}

function raisedCodes(bench: MeshBench): readonly string[] {
	const codes = bench.events.filter(({ type }) => type === 'alarm').map(({ facts }) => String(facts['code']));
	return [...new Set(codes.filter((code) => CODES.includes(code)))].sort();
}

test('a prover names a firewall, damaged parameters and a lost spool', async (t) => {
	const bench = await MeshBench.start(t, [{ id: MINER, deadlines: { 5: [1, 2], 6: [3] } }]);
	const { cluster } = bench;
	const [params, spool] = [join(bench.folder, 'params'), join(bench.folder, 'spool')];
	const [, file] = parameterFiles([10], true).map(({ name }) => join(params, name));
	for (const { name } of parameterFiles([10], true)) await cp(join(bench.testParameters, name), join(params, name));
	const healthy = await readFile(file);
	await writeFile(file, Buffer.from(healthy).fill(0x11, 2 ** 20, 2 ** 20 + 4096));
	const [first, second] = [await firewall(t), await firewall(t)];
	const storage = { paths: [await bench.storage('a', { [MINER]: [1, 2, 3] })] };
	const proving = { proofs: { test_parameters: params }, prover: { slots: 1 }, spool: { path: spool } };
	await bench.createMesh(
		bench.mesh([
			{
				name: 'chain-1',
				example: 'chain-submitter',
				roles: ['chain', 'submitter'],
				config: { ...bench.chainConfig(), ...FAST },
			},
			{ name: 'store-1', example: 'storage', roles: ['storage'], config: { ...FAST, storage, network: first.network } },
			{
				name: 'prover-1',
				example: 'prover',
				slots: 1,
				roles: ['prover'],
				config: { ...FAST, ...proving, network: second.network },
			},
		]),
	);
	await cluster.startNodes(['chain-1'], []);
	await cluster.startNodes(['store-1', 'prover-1'], (await cluster.node('chain-1').status()).addresses);
	const { raised, cleared } = alarmsOf(bench, 'prover-1');
	const served = () => bench.metric('store-1', 'poster_vanilla_served_total', /outcome="disk"/);

	await bench.rule(t, 'both faults are named although no deadline is due', async () => {
		const { facts } = await raised('storage-unreachable', /prover-1 cannot connect to store-1/);
		assert.equal(facts['node'], 'store-1');
		assert.ok(facts['advice'].includes(first.network.announce[0]), facts['advice']);
		assert.equal((await raised('params-unusable', /parameter file is damaged/))?.subject, file);
		assert.equal(await served(), 0);
	});

	await bench.rule(t, 'both repairs take effect without a restart, and real sectors are fetched', async () => {
		first.isOpen = second.isOpen = true;
		await writeFile(`${file}.new`, healthy);
		await rename(`${file}.new`, file);
		for (const code of ['storage-unreachable', 'params-unusable', 'slot-fails']) await cleared(code);
		await bench.waitFor('sectors are fetched', async () => (await served()) > 0);
	});

	await bench.rule(t, 'the first valid sample times the slot, whose first measurement has failed', async () => {
		const times = async () => (await cluster.node('prover-1').status()).proofTimes;
		await bench.waitFor('the timing', async () => (await times()).length > 0);
		assert.partialDeepStrictEqual(await times(), [{ engine: 'own', whole: { proofs: 1 } }]);
	});

	await bench.rule(t, 'a removed spool folder is named, and works again once restored', async () => {
		await rename(spool, `${spool}-away`);
		assert.match(String((await raised('spool-unusable', /does not exist/))?.facts['advice']), /`mkdir -p \//);
		await mkdir(spool);
		await cleared('spool-unusable');
		await bench.waitFor('the spool is empty between rounds', async () => (await readdir(spool)).length === 0);
	});
	assert.deepEqual(raisedCodes(bench), ['params-unusable', 'spool-unusable', 'storage-unreachable']);
	bench.finish();
});

test('without a chain node, a prover fetches real sectors and tells a bad sector from a bad link', async (t) => {
	const bench = await MeshBench.startWithStandIn(t, [{ id: MINER, deadlines: { 5: [1, 2] } }]);
	const { cluster } = bench;
	const path = await bench.storage('a', { [MINER]: [1, 2] });
	await bench.createMesh(
		bench.mesh([
			{ name: 'store-1', example: 'storage', roles: ['storage'], config: { ...FAST, storage: { paths: [path] } } },
			{
				name: 'prover-1',
				example: 'prover',
				slots: 1,
				roles: ['prover'],
				config: { ...FAST, ...bench.standInConfig() },
			},
		]),
	);
	await cluster.startNodes(['prover-1'], []);
	const addresses = (await cluster.node('prover-1').status()).addresses;
	await cluster.startNodes(['store-1'], addresses);
	const { raised, cleared } = alarmsOf(bench, 'prover-1');
	const fetched = () =>
		bench.waitFor(
			'sectors are fetched',
			async () => (await bench.metric('store-1', 'poster_vanilla_served_total', /outcome="disk"/)) >= 2,
		);

	await bench.rule(t, 'a restart of the storage node raises nothing', async () => {
		await fetched();
		await cluster.node('store-1').stop();
		await cluster.startNodes(['store-1'], addresses);
		await fetched();
		assert.deepEqual(raisedCodes(bench), []);
	});

	await bench.rule(t, 'a damaged sector is named until it is removed', async () => {
		const replica = join(path, `sealed/s-t0${MINER}-2`);
		await writeFile(replica, new Uint8Array(2048));
		const alarm = await raised('rehearsal-failed', /store-1 answers, but cannot read .*: 2 \(failed\)/);
		assert.equal(alarm?.facts['node'], 'store-1');
		const own = alarmsOf(bench, 'store-1');
		assert.equal((await own.raised('storage-unavailable', /For f0\d+ \(2\)/))?.facts['path'], path);
		const { checks } = JSON.parse(
			(await cli('doctor', '--home', cluster.node('store-1').home.paths.root, '--json')).stdout,
		);
		assert.match(
			checks.find(({ check, status }) => check === 'storage' && status !== 'ok').message,
			/^1 sector that store-1 held/,
		);
		await rm(replica);
		await cleared('rehearsal-failed');
		await own.cleared('storage-unavailable');
		assert.deepEqual(raisedCodes(bench), ['rehearsal-failed']);
	});
	bench.finish();
});

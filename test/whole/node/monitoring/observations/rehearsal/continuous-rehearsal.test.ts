/** The rehearsal finds faults between deadlines, names their causes, and clears after a repair without a restart. */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { WINDOW_TYPE } from '../../../../../sim/whole/fakes/disk.ts';
import { metricOf, TIMING, wasRaised } from '../../../../../sim/whole/steps/deadline-steps.ts';
import { cleared, json, raised } from '../../../../../sim/whole/steps/operator-steps.ts';
import { World } from '../../../../../sim/whole/world.ts';

const MINER = 1450;
const PATH = '/mnt/a';
const config = { rehearsal: { interval_epochs: 2 } };
const STORE = { name: 'store-1', roles: ['storage'], disks: { [PATH]: { [MINER]: [1, 2] } }, config } as const;
const PROVER = { name: 'prover-1', roles: ['prover'], config } as const;
const layout = { ...TIMING, miners: [{ id: MINER, deadlines: { 5: [1, 2] } }] };
const CODES = ['params-unusable', 'rehearsal-failed', 'spool-unusable', 'storage-unreachable'];

const raisedCodes = (world: World) => CODES.filter((code) => wasRaised(world, code));
const served = (world: World) => metricOf(world.machine('store-1'), 'poster_vanilla_served_total', /outcome="disk"/);

test('a prover names a firewall, damaged parameters and a lost spool', async (t) => {
	const machines = [{ name: 'chain-1', roles: ['chain', 'submitter'], config } as const, STORE, PROVER];
	using world = await World.create({ ...layout, machines });
	const [, store, prover] = world.machines;
	const spool = join(world.folder, 'spool');
	prover.editConfig((own) => Object.assign(own, { spool: { path: spool } }));
	const file = prover.hardware.fileOf(WINDOW_TYPE, 'parameters');
	writeFileSync(file, readFileSync(file).fill(0x11, 9000, 9100));
	const openFirewall = world.firewall(store, prover);
	for (const machine of world.machines) await machine.start();

	await t.test('both faults are named although no deadline is due', async () => {
		const { facts } = await raised(world, prover, 'storage-unreachable', /prover-1 cannot connect to store-1/);
		assert.equal(facts.node, 'store-1');
		assert.ok(facts.advice.includes((await store.get('/status')).addresses[0]), facts.advice);
		assert.equal((await raised(world, prover, 'params-unusable', /parameter file is damaged/)).subject, file);
		assert.equal(await served(world), 0);
	});

	await t.test('both repairs take effect without a restart, and real sectors are fetched', async () => {
		openFirewall();
		prover.hardware.fetchParameters();
		for (const code of ['storage-unreachable', 'params-unusable', 'slot-fails']) await cleared(world, prover, code);
		await world.until('sectors are fetched', () => served(world));
	});

	await t.test('a slot whose first measurement has failed gets its timing from the first valid sample', async () => {
		const times = async () => (await prover.get('/status')).proofTimes;
		await world.until('the timing', async () => (await times()).length > 0);
		assert.partialDeepStrictEqual(await times(), [{ engine: 'own', whole: { proofs: 1 } }]);
	});

	await t.test('a removed spool folder is named, and works again once restored', async () => {
		renameSync(spool, `${spool}-away`);
		assert.match((await raised(world, prover, 'spool-unusable', /does not exist/)).facts.advice, /`mkdir -p \//);
		mkdirSync(spool);
		await cleared(world, prover, 'spool-unusable');
		await world.until('the spool is empty between rounds', () => readdirSync(spool).length === 0);
	});
	assert.deepEqual(raisedCodes(world), ['params-unusable', 'spool-unusable', 'storage-unreachable']);
});

test('without a chain node, a prover fetches real sectors and tells a bad sector from a bad link', async (t) => {
	using world = await World.start({ ...layout, machines: [PROVER, STORE] });
	const [prover, store] = world.machines;
	const fetched = () => world.until('sectors are fetched', async () => (await served(world)) >= 2);

	await t.test('a restart of the storage node raises nothing', async () => {
		await fetched();
		await store.restart();
		await fetched();
		assert.deepEqual(raisedCodes(world), []);
	});

	await t.test('a damaged sector is named until it is removed', async () => {
		store.disks[0].write(MINER, [2], 'corrupt');
		const alarm = await raised(world, prover, 'rehearsal-failed', /store-1 answers, but cannot read .*: 2 \(failed\)/);
		assert.equal(alarm.facts.node, 'store-1');
		assert.equal((await raised(world, store, 'storage-unavailable', /For f0\d+ \(2\)/)).facts.path, PATH);
		const { checks } = await json(store, 'doctor', 1);
		const problems = checks.filter(({ check, status }) => check === 'storage' && status !== 'ok');
		assert.match(problems.map(({ message }) => message).join('\n'), /^1 sector that store-1 held/m);
		store.disks[0].delete(MINER, [2]);
		await cleared(world, prover, 'rehearsal-failed');
		await cleared(world, store, 'storage-unavailable');
		assert.deepEqual(raisedCodes(world), ['rehearsal-failed']);
	});
});

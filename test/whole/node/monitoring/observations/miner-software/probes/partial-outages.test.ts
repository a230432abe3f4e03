/** Miner software that runs but cannot do all of its work pages like its death, and the page names the machine. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Layout, MachineLayout, Mode } from '../../../../../../sim/whole/layout.ts';
import type { Curio } from '../../../../../../sim/whole/programs/curio.ts';
import type { LotusMiner } from '../../../../../../sim/whole/programs/lotus.ts';
import { epochsOf } from '../../../../../../sim/whole/steps/deadline-steps.ts';
import {
	complete,
	expectAmong,
	expectNext,
	expectNone,
	layoutOf,
	SECTORS,
	statesOf,
} from '../../../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../../../sim/whole/world.ts';
import { FIL } from '../../../../../../support/programs/daemon.ts';
import { LONG, SWEPT, sweep } from '../../../../../../support/sweep.ts';

const ONE: MachineLayout = { ...complete('one'), hasRecord: true, disks: { '/a': { 1000: [1, 3] } } };
const TWO: MachineLayout = { name: 'two', roles: ['storage'], disks: { '/b': { 1000: [2, 4] } } };
const DEADLINE = epochsOf(2);

function start(mode: Mode, more: Partial<Layout>): Promise<World> {
	const miners = [{ id: 1000, mode, deadlines: { 2: SECTORS } }];
	return World.start(layoutOf([ONE, TWO], { miners, epochMs: 4_000, startEpoch: DEADLINE.open - 60, ...more }));
}

const curioOf = (world: World): Curio => world.callers[0] as Curio;
const statusOf = async (world: World): Promise<string> =>
	(await world.machine('one').cli('status')).stdout.replaceAll(/\s+/g, ' ');

/** The first machine of Curio proves and has /a. The second only serves /b. */
async function besideCurio(mode: Mode, more: Partial<Layout> = {}): Promise<World> {
	const world = await start(mode, { caller: 'curio', ...more });
	const [prover, store] = curioOf(world).machines;
	prover.stores = ['/a'];
	Object.assign(store, { stores: ['/b'], enablesWindowPost: false, enablesWinningPost: false });
	await world.epochs(9);
	await world.untilHealthy();
	return world;
}

async function faultsAfterDeadline(world: World): Promise<number[]> {
	await world.until('the proofs', () => world.chain.hasLanded(1000, 2), 90);
	return world.chain.miner(1000).deadlines[2].partitions.flatMap(({ faults }) => [...faults]);
}

async function setRecord(world: World, keys: object): Promise<void> {
	const record = { ...world.callers[0].record(), ...keys };
	world.machine('one').editConfig((config) => Object.assign(config, { miner_software: [record] }));
	assert.equal((await world.machine('one').cli('reload')).code, 0);
}

test('the death of a Curio machine that alone serves sectors pages, and its start saves them', async () => {
	using world = await besideCurio('shadow');
	assert.doesNotMatch(await statusOf(world), /not watched/);
	const [, store] = curioOf(world).machines;
	store.kill();
	const { text } = await expectNext(world, 'critical miner-software-down');
	assert.match(text, /sectors of a machine.*Start Curio on curio-2.*2 sectors/s);
	store.start();
	await expectNext(world, 'resolved miner-software-down');
	assert.deepEqual(await faultsAfterDeadline(world), []);
});

test('its second death pages too, although Curio has not yet named its stores after the start', async () => {
	using world = await besideCurio('shadow', { startEpoch: DEADLINE.open - 120 });
	const [, store] = curioOf(world).machines;
	store.kill();
	await expectNext(world, 'critical miner-software-down');
	store.start();
	await expectNext(world, 'resolved miner-software-down');
	await world.epochs(25);
	assert.doesNotMatch(await statusOf(world), /not watched/);
	store.kill();
	await expectNext(world, 'critical miner-software-down');
});

test('a Curio machine that restarts without its only store no longer counts as serving it', LONG, async () => {
	using world = await besideCurio('shadow', { startEpoch: DEADLINE.open - 200 });
	const [, store] = curioOf(world).machines;
	store.kill();
	store.stores = [];
	store.start();
	await world.epochs(135);
	assert.match(await statusOf(world), /serves \/b on two is not watched/);
});

test('the first page outlasts a restart of the node, and Curio loses the sectors it counted', LONG, async () => {
	using world = await besideCurio('shadow');
	curioOf(world).machines[1].kill();
	await expectNext(world, 'critical miner-software-down');
	await world.machine('one').restart();
	await expectNone(world, 20);
	assert.deepEqual(await statesOf(world), ['at-risk']);
	assert.deepEqual(await faultsAfterDeadline(world), [2, 4]);
});

test('a dead Curio machine is a spare if another one serves copies of its sectors', async () => {
	using world = await besideCurio('shadow', { machines: [{ ...ONE, disks: { '/a': { 1000: SECTORS } } }, TWO] });
	curioOf(world).machines[1].kill();
	await expectNext(world, 'warning miner-software-down');
	assert.deepEqual(await faultsAfterDeadline(world), []);
});

test('a storage server that loses power with its Curio and its node sends one page', async () => {
	using world = await besideCurio('shadow');
	curioOf(world).machines[1].kill();
	world.machine('two').switchOff();
	await world.epochs(30);
	assert.deepEqual(
		world.notifications.map(({ severity }) => severity),
		['critical'],
	);
});

test('status says that a Curio machine which the record omits is not watched', async () => {
	using world = await besideCurio('shadow');
	await setRecord(world, { api: [curioOf(world).machines[0].url] });
	await world.epochs(3);
	assert.match(await statusOf(world), /serves \/b on two is not watched/);
});

test('a forgotten cordon on one of two PoSt machines is a warning', async () => {
	using world = await start('shadow', { caller: 'curio' });
	const [, second] = curioOf(world).machines;
	second.isCordoned = true;
	assert.match((await expectNext(world, 'warning miner-software-down')).text, /curio-2\S+ is cordoned/);
	second.isCordoned = false;
	await expectNext(world, 'resolved miner-software-down');
});

test('the PoSt worker of a lotus-miner without its own prover is watched with an admin token, even if it shows no address', async () => {
	using world = await start('shadow', { caller: 'lotus', hasNoBuiltin: true });
	const lotus = world.callers[0] as LotusMiner;
	let isUp = true;
	// Lotus asks each worker for its tasks, so it lists none for a dead one (storage/sealer/stats.go:24).
	lotus.server.methods.WorkerStats = () => ({
		session: { Info: { Hostname: 'gpu-1' }, Tasks: isUp ? ['post/v0/windowproof'] : null, Enabled: isUp },
	});
	await world.untilHealthy();
	await world.epochs(3);
	assert.match(await statusOf(world), /PoSt workers of lotus-miner are not watched.*reads sectors through workers/);
	await setRecord(world, { api: [lotus.apiInfo] });
	await world.epochs(5);
	assert.doesNotMatch(await statusOf(world), /not watched/);
	isUp = false;
	await world.epochs(15);
	const { text } = await expectNext(world, 'critical miner-software-down');
	assert.match(text, /has no WindowPoSt worker.*on gpu-1/s);
	isUp = true;
	await expectNext(world, 'resolved miner-software-down');
});

test('a lotus-miner without the WinningPoSt worker that it needs pages for its blocks, and keeps its power', async () => {
	using world = await start('shadow', { caller: 'lotus' });
	const lotus = world.callers[0] as LotusMiner;
	await setRecord(world, { api: [lotus.apiInfo] });
	await world.untilHealthy();
	writeFileSync(join(lotus.repo, 'config.toml'), '[Proving]\nDisableBuiltinWinningPoSt = true');
	await world.epochs(8);
	const { text } = await expectNext(world, 'critical miner-software-down');
	assert.match(text, /Start the lotus-worker for WinningPoSt/);
	assert.deepEqual(await statesOf(world), ['safe']);
});

for (const caller of sweep(1, ['curio', 'lotus'] as const)) {
	test(`an outage of ${caller} in standby is one page, until its repair`, SWEPT, async () => {
		const machines = [{ ...ONE, hasProxy: caller === 'lotus' }, TWO];
		using world = await start('standby', { caller, machines, startEpoch: DEADLINE.open - 25 });
		await world.untilHealthy();
		world.callers[0].kill();
		assert.deepEqual(await faultsAfterDeadline(world), []);
		await world.epochs(12);
		await expectNext(world, 'critical miner-software-down');
		assert.match((await world.machine('one').cli('alerts')).stdout, /Also: .*standby-sending/);
		await world.callers[0].start();
		await expectNext(world, 'resolved miner-software-down');
		await expectNone(world);
	});
}

async function setBalances({ chain }: World, atto: bigint): Promise<void> {
	for (const address of [chain.senderOf(1000), chain.workerOf(1000)])
		await chain.call('Devnet.SetBalance', address, `${atto}`);
}

test('funds that arrive while Curio still proves send no second page', LONG, async () => {
	const miners = [{ id: 1000, mode: 'watch' as const, deadlines: { 1: [1, 2], 2: [3, 4] } }];
	using world = await start('watch', { caller: 'curio', miners, startEpoch: epochsOf(1).open - 5, proveMs: 100_000 });
	await world.runTo(DEADLINE.open - 15);
	await setBalances(world, 2n * FIL);
	await expectNext(world, 'critical sender-refused');
	await world.runTo(DEADLINE.open + 5);
	await setBalances(world, 100n * FIL);
	assert.deepEqual(await faultsAfterDeadline(world), []);
	await expectNext(world, 'resolved sender-refused');
});

test(
	'funds that arrive after Curio has given up leave the miner at risk, and the next page lands the proof',
	LONG,
	async () => {
		using world = await start('shadow', { caller: 'curio', startEpoch: DEADLINE.open - 20, proveMs: 8_000 });
		const { chain } = world;
		await setBalances(world, 2n * FIL);
		await expectNext(world, 'critical sender-refused');
		await world.runTo(DEADLINE.open + 8);
		await setBalances(world, 100n * FIL);
		await world.epochs(16);
		assert.deepEqual([await statesOf(world), chain.hasLanded(1000, 2)], [['at-risk'], false]);
		const { text } = await expectAmong(world, 'critical sender-refused');
		curioOf(world).executeAll(text);
		assert.deepEqual(await faultsAfterDeadline(world), []);
		await world.untilHealthy();
	},
);

test(
	'standby sends before a Curio whose storage machine dies just before the opening, and no sector is lost',
	LONG,
	async () => {
		// The submitter has no record of Curio, so it must learn of the outage from the other member.
		const machines = [
			{ ...ONE, hasRecord: false },
			{ ...TWO, hasRecord: true },
		];
		using world = await besideCurio('standby', { machines });
		await world.runTo(DEADLINE.open - 2);
		curioOf(world).machines[1].kill();
		assert.deepEqual(await faultsAfterDeadline(world), []);
		await world.runTo(DEADLINE.open + 25);
		assert.deepEqual(
			world.notifications.map(({ code }) => code),
			['miner-software-down'],
		);
	},
);

test(
	'standby sends no incomplete proof early if it does not know which sectors a dead Curio machine has',
	LONG,
	async () => {
		const three: MachineLayout = { name: 'three', roles: ['storage'], disks: { '/c': { 1000: [5] } } };
		const miners = [{ id: 1000, mode: 'standby' as const, deadlines: { 2: SECTORS, 9: [5] } }];
		// Curio lands its proof 6 epochs before the close. That is later than the mesh would send one that is as good.
		const machines = [{ ...ONE, proveMs: 4_000 }, TWO, three];
		using world = await start('standby', {
			caller: 'curio',
			machines,
			miners,
			proveMs: 208_000,
			startEpoch: DEADLINE.open - 40,
		});
		const [prover, store] = curioOf(world).machines;
		prover.stores = ['/a', '/b'];
		Object.assign(store, { stores: ['/c'], enablesWindowPost: false, enablesWinningPost: false });
		await world.epochs(12);
		// Curio loses only /c. The mesh loses /b too, so it cannot tell their sectors apart.
		store.kill();
		world.machine('three').switchOff();
		world.machine('two').kill();
		await world.runTo(DEADLINE.open);
		assert.deepEqual(await faultsAfterDeadline(world), []);
	},
);

/** The workers of a lotus-miner are watched like the machines of Curio, by nodes that hold no admin token. */
import assert from 'node:assert/strict';
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { workerLists } from '../../../../../../sim/whole/config.ts';
import { type Layout, type MachineLayout, range, type SoftwareMachine } from '../../../../../../sim/whole/layout.ts';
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
import { json, run } from '../../../../../../sim/whole/steps/operator-steps.ts';
import { World } from '../../../../../../sim/whole/world.ts';
import { LONG } from '../../../../../../support/sweep.ts';

const { open } = epochsOf(2);
const ONE: MachineLayout = { ...complete('one'), hasRecord: true, disks: { '/a': { 1000: [1, 3] } } };
const STORE: MachineLayout = { name: 'store', roles: ['storage'], disks: { '/b': { 1000: [2, 4] }, '/empty': {} } };
const WORKERS: SoftwareMachine[] = [
	{ name: 'store', stores: ['/b'] },
	{ name: 'gpu', proves: 'window' },
	{ name: 'miner', proves: 'winning' },
	{ name: 'sealer' },
	{ name: 'old', stores: ['/empty'] },
];

const lotusOf = (world: World): LotusMiner => world.callers[0] as LotusMiner;

/** `hasList` saves what `init` would have read. */
async function start(more: Partial<Layout> = {}, hasList = true): Promise<World> {
	const miners = [{ id: 1000, mode: 'shadow' as const, deadlines: { 2: SECTORS } }];
	const site = { miners, caller: 'lotus', softwareMachines: WORKERS, epochMs: 4_000, startEpoch: open - 75 } as const;
	const world = await World.create(layoutOf([ONE, STORE], { ...site, ...more }));
	const workers = lotusOf(world).parts.map(({ url, stores, kind }) => ({
		address: new URL(url).host,
		stores,
		proofs: kind === 'sealing' ? [] : [kind],
	}));
	const lists = hasList ? [{ miner: 1000, readWallMs: 1, localStores: ['/a'], workers }] : [];
	writeFileSync(join(world.machine('one').home.paths.root, 'software-workers.json'), JSON.stringify(lists));
	for (const machine of world.machines) await machine.start();
	await world.epochs(6);
	await world.untilHealthy();
	return world;
}

const statusOf = async (world: World): Promise<string> =>
	(await world.machine('one').cli('status')).stdout.replaceAll(/\s+/g, ' ');

async function faultsAfterDeadline(world: World): Promise<number[]> {
	await world.until('the proofs', () => world.chain.hasLanded(1000, 2), 120);
	return world.chain.faults(1000);
}

/** Gives the node what `doctor` reads with the admin token. */
const runDoctor = (world: World, more = {}) =>
	world.machine('one').post('/software/workers', { lists: workerLists(world).map((list) => ({ ...list, ...more })) });

/** Starts the worker that the fix names. */
function follow(world: World, text: string): void {
	const [, name] = /^Fix: Start the lotus-worker (?:for \w+ )?on (\w+)\.invalid:3456/m.exec(text) ?? assert.fail(text);
	lotusOf(world).part(name).start();
}

for (const name of ['store', 'gpu']) {
	test(`the dead worker "${name}" pages and is named, and its start saves the sectors`, async () => {
		using world = await start();
		assert.doesNotMatch(await statusOf(world), /not watched/);
		lotusOf(world).part(name).kill();
		const { text } = await expectNext(world, 'critical miner-software-down');
		const { stdout } = await world.machine('one').cli('doctor');
		assert.match(stdout, new RegExp(`lotus-worker on\\s+${name}.invalid:3456\\s+failed`));
		follow(world, text);
		if (name === 'gpu') {
			// A worker that was started without --windowpost would give the same answer.
			await expectNone(world, 6);
			await runDoctor(world, { missingProofs: ['window'] });
			await expectNone(world, 6);
			await runDoctor(world);
		}
		await expectNext(world, 'resolved miner-software-down');
		assert.deepEqual(await faultsAfterDeadline(world), []);
	});
}

test("without `doctor`, the page for a PoSt worker ends with lotus-miner's next proof", LONG, async () => {
	using world = await start();
	lotusOf(world).part('gpu').kill();
	follow(world, (await expectNext(world, 'critical miner-software-down')).text);
	await expectNone(world, open - world.chain.height);
	assert.deepEqual(await faultsAfterDeadline(world), []);
	await expectNext(world, 'resolved miner-software-down');
});

test(
	'standby leaves the deadline to a lotus-miner whose PoSt worker is back, and that ends the page',
	LONG,
	async () => {
		using world = await start({ miners: [{ id: 1000, mode: 'standby', deadlines: { 2: SECTORS } }] });
		lotusOf(world).part('gpu').kill();
		follow(world, (await expectNext(world, 'critical miner-software-down')).text);
		await expectNone(world, open - world.chain.height);
		assert.deepEqual(await faultsAfterDeadline(world), []);
		await expectNext(world, 'resolved miner-software-down');
	},
);

for (const mode of ['shadow', 'standby'] as const) {
	test(
		`in ${mode} mode, lotus-miner's next proof also ends the page if \`doctor\` ran during the outage`,
		LONG,
		async () => {
			using world = await start({ miners: [{ id: 1000, mode, deadlines: { 2: SECTORS } }] });
			lotusOf(world).part('gpu').kill();
			const { text } = await expectNext(world, 'critical miner-software-down');
			await runDoctor(world, { missingProofs: ['window'] });
			await world.epochs(4);
			follow(world, text);
			await expectNone(world, open - world.chain.height);
			assert.deepEqual(await faultsAfterDeadline(world), []);
			await expectNext(world, 'resolved miner-software-down');
		},
	);
}

test('standby still goes first if a storage worker dies while the page for a PoSt worker is open', LONG, async () => {
	using world = await start({ miners: [{ id: 1000, mode: 'standby', deadlines: { 2: SECTORS } }] });
	lotusOf(world).part('gpu').kill();
	follow(world, (await expectNext(world, 'critical miner-software-down')).text);
	lotusOf(world).part('store').kill();
	assert.deepEqual(await faultsAfterDeadline(world), []);
});

test(
	'a short restart of a PoSt worker pages nobody, unless `doctor` finds that lotus-miner lacks it',
	LONG,
	async () => {
		using world = await start();
		lotusOf(world).part('gpu').kill();
		await world.epochs(7);
		lotusOf(world).part('gpu').start();
		await expectNone(world, 20);
		await runDoctor(world, { missingProofs: ['window'] });
		assert.match((await expectNext(world, 'critical miner-software-down')).text, /has no WindowPoSt worker/);
	},
);

/** Restarts the WindowPoSt worker within the time that pages nobody. */
async function restartBriefly(world: World): Promise<void> {
	lotusOf(world).part('gpu').kill();
	await world.epochs(4);
	lotusOf(world).part('gpu').start();
	await expectNone(world, 6);
}

test('after a short restart of the only WindowPoSt worker, "safe" needs a new reading of its tasks', async () => {
	using world = await start();
	await restartBriefly(world);
	assert.deepEqual(await statesOf(world), ['unknown']);
	assert.match(await statusOf(world), /lotus-worker on gpu.invalid:3456 has restarted.*poster-node doctor/);
	await runDoctor(world);
	await expectNone(world, 3);
	assert.deepEqual(await statesOf(world), ['safe']);
});

test("without `doctor`, that restart sends a warning, which lotus-miner's next proof ends", LONG, async () => {
	using world = await start({ startEpoch: open - 360 });
	await restartBriefly(world);
	await world.runTo(open - 5);
	assert.match((await expectNext(world, 'warning verdict-unknown')).text, /gpu.invalid:3456 has restarted/);
	assert.deepEqual(await faultsAfterDeadline(world), []);
	await world.until('a safe verdict', async () => (await statesOf(world)).join() === 'safe', 20);
});

for (const [reason, more] of Object.entries({
	'another one has kept running': { softwareMachines: [...WORKERS, { name: 'gpu2', proves: 'window' as const }] },
	'a node with the admin token sees its tasks': { machines: [{ ...ONE, hasProxy: true }, STORE] },
})) {
	test(`a restarted WindowPoSt worker leaves the miner safe if ${reason}`, LONG, async () => {
		using world = await start(more);
		await restartBriefly(world);
		await world.until('a safe verdict', async () => (await statesOf(world)).join() === 'safe', 20);
	});
}

test('the last of 200 workers with 60 stores each is watched too', LONG, async () => {
	const others = range(199).map((i) => ({ name: `w${i}`, stores: range(60).map((n) => `/w${i}/${n}`) }));
	using world = await start({ softwareMachines: [...others, ...WORKERS] });
	await world.machine('one').restart();
	assert.doesNotMatch(await statusOf(world), /not watched/);
	lotusOf(world).part('store').kill();
	follow(world, (await expectNext(world, 'critical miner-software-down')).text);
	assert.deepEqual(await faultsAfterDeadline(world), []);
});

test('a sealing worker and one with empty stores page nobody', async () => {
	using world = await start({ softwareMachines: WORKERS.filter(({ proves }) => proves !== 'winning') });
	const status = await statusOf(world);
	assert.match(status, /needs a WinningPoSt worker, and had none/);
	assert.doesNotMatch(status, /not watched/);
	lotusOf(world).part('sealer').kill();
	lotusOf(world).part('old').stop();
	await expectNone(world, 25);
	assert.deepEqual(await faultsAfterDeadline(world), []);
});

test(
	'a node with an admin token finds the workers itself, and remembers one that lotus-miner forgets',
	LONG,
	async () => {
		using world = await start({ machines: [{ ...ONE, hasProxy: true }, STORE], startEpoch: open - 100 }, false);
		await world.epochs(8);
		assert.doesNotMatch(await statusOf(world), /not watched/);
		lotusOf(world).part('store').stop();
		await lotusOf(world).restart();
		await world.machine('one').restart();
		const { text } = await expectAmong(world, 'critical miner-software-down');
		follow(world, text);
		assert.deepEqual(await faultsAfterDeadline(world), []);
	},
);

test('a worker that `maintenance` lets stop costs no sector, although lotus-miner would skip them', LONG, async () => {
	using world = await start();
	const ask = (host: string) => json(world.machine('one'), `maintenance --software ${host}.invalid --minutes 1`);
	for (const name of ['store', 'gpu']) assert.ok((await ask(name)).problems.includes('sectors-lost'), name);
	await world.runTo(open - 24);
	const isAllowed = async () =>
		/can be down from now/.test(await run(world.machine('one'), 'maintenance --software store.invalid --minutes 1'));
	await world.until('a time for the worker', isAllowed, 90);
	lotusOf(world).part('store').kill();
	await world.epochs(14);
	lotusOf(world).part('store').start();
	assert.deepEqual(await faultsAfterDeadline(world), []);
});

test('the page for a late proof says that the workers are not watched', LONG, async () => {
	using world = await start({ hasNoBuiltin: true, startEpoch: open - 35 }, false);
	lotusOf(world).part('gpu').kill();
	await world.runTo(open + 35);
	const { text } = await expectAmong(world, 'critical deadline-at-risk');
	assert.match(text, /PoSt workers of lotus-miner are not watched/);
});

test('a worker whose store lotus-miner has attached is retired, and pages nobody', LONG, async () => {
	const disks = { '/a': { 1000: [1, 3] }, '/b': { 1000: [2, 4] } };
	using world = await start({ machines: [{ ...ONE, disks }], softwareMachines: WORKERS.slice(0, 3) });
	const StoragePaths = Object.keys(disks).map((Path) => ({ Path }));
	writeFileSync(join(lotusOf(world).repo, 'storage.json'), JSON.stringify({ StoragePaths }));
	lotusOf(world).part('store').stop();
	await expectNone(world, 25);
});

test('a new list from `doctor` on another member ends the page for a PoSt worker that was replaced', LONG, async () => {
	using world = await start();
	lotusOf(world).part('gpu').kill();
	await expectNext(world, 'critical miner-software-down');
	const workers = [
		{ address: 'store.invalid:3456', stores: ['/b'], proofs: [] },
		// The index still has the address of the dead one.
		{ address: 'gpu.invalid:3456', stores: [], proofs: null },
		{ address: 'sealer.invalid:3456', stores: [], proofs: ['window'] },
	];
	const lists = [{ miner: 1000, readWallMs: 2, localStores: ['/a'], workers }];
	await world.machine('store').post('/software/workers', { lists });
	await expectNext(world, 'resolved miner-software-down');
	await expectNone(world, 25);
});

test('standby loses no sector to a storage worker that dies just before the challenge', LONG, async () => {
	using world = await start({ miners: [{ id: 1000, mode: 'standby', deadlines: { 2: SECTORS } }] });
	await world.runTo(open - 21);
	lotusOf(world).part('store').kill();
	assert.deepEqual(await faultsAfterDeadline(world), []);
});

test('a lotus-miner with DisableWinningPoSt needs no WinningPoSt worker', LONG, async () => {
	using world = await start();
	appendFileSync(join(lotusOf(world).repo, 'config.toml'), '[Subsystems]\n  DisableWinningPoSt = true\n');
	await world.epochs(5);
	lotusOf(world).part('miner').kill();
	await world.epochs(20);
	const pages = world.notifications.filter(({ severity }) => severity === 'critical').map(({ text }) => text);
	assert.deepEqual(pages, []);
});

/** Curio skips sectors that are symbolic links, and Damocles those without t_aux, although the mesh reads them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Layout, MachineLayout } from '../../../../sim/whole/layout.ts';
import type { Curio } from '../../../../sim/whole/programs/curio.ts';
import { epochsOf } from '../../../../sim/whole/steps/deadline-steps.ts';
import {
	complete,
	expectNext,
	expectNone,
	layoutOf,
	SECTORS,
	statesOf,
	storage,
} from '../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../sim/whole/world.ts';
import { LONG } from '../../../../support/sweep.ts';

const { open } = epochsOf(2);
const MAIN: MachineLayout = { ...complete('main'), hasRecord: true, disks: { '/a': { 1000: [1, 3] } } };
/** It has no record, so only the other member tells it the program. */
const STORE: MachineLayout = { name: 'store', roles: ['storage'], disks: { '/b': { 1000: [2, 4] } } };
const TRAITS = { curio: 'link', damocles: 'no-t_aux' } as const;
/** At 10 s per epoch: the pause between two searches, and the second search. */
const SEARCH_EPOCHS = 6 * 11;

type Program = keyof typeof TRAITS;

const traitsOf = (world: World) => world.machine('store').disks[0].traits;

function setVersion(world: World, version: number[]): void {
	for (const machine of (world.callers[0] as Curio).machines) machine.version = version;
}

/** Sector 2 has the trait from the start. */
async function start(caller: Program, mode: 'watch' | 'standby', more: Partial<Layout> = {}): Promise<World> {
	const miners = [{ id: 1000, mode, deadlines: { 2: SECTORS } }];
	const site = { miners, caller, epochMs: 10_000, startEpoch: open - 110 };
	const world = await World.create(layoutOf([MAIN, STORE], { ...site, ...more }));
	traitsOf(world).set('s-t01000-2', TRAITS[caller]);
	if (caller === 'curio') setVersion(world, [1, 29, 0]);
	for (const machine of world.machines) await machine.start();
	return world;
}

async function expectPage(world: World, pattern: RegExp): Promise<void> {
	await world.until('a notification', () => world.notifications.length > 0, 50);
	const { text } = await expectNext(world, 'critical sectors-at-risk');
	assert.match(text, pattern);
	assert.match(text, /1 sector of f01000 \(2\) in \/b on store/);
	assert.deepEqual(await statesOf(world), ['at-risk']);
}

async function faultsAfterDeadline(world: World): Promise<number[]> {
	await world.until('the proofs', () => world.chain.hasLanded(1000, 2), 200);
	return world.chain.faults(1000);
}

test('a link pages beside Curio 1.29', async () => {
	using world = await start('curio', 'watch');
	await expectPage(world, /symbolic link/);
});

test('a link pages only after the upgrade from Curio 1.28, and its repair saves the sector', LONG, async () => {
	using world = await start('curio', 'watch', { startEpoch: open - 130 });
	setVersion(world, [1, 28, 6]);
	await expectNone(world, 45);
	assert.deepEqual(await statesOf(world), ['safe']);
	setVersion(world, [1, 29, 0]);
	await expectPage(world, /symbolic link/);
	traitsOf(world).clear();
	await expectNext(world, 'resolved sectors-at-risk');
	assert.deepEqual(await faultsAfterDeadline(world), []);
});

test('a missing t_aux pages beside Damocles, and the page outlasts a restart of the storage node', LONG, async () => {
	using world = await start('damocles', 'watch');
	await expectPage(world, /lacks t_aux/);
	await world.machine('store').restart();
	await expectNone(world, 30);
	assert.deepEqual(await statesOf(world), ['at-risk']);
	assert.deepEqual(await faultsAfterDeadline(world), [2]);
});

for (const caller of ['curio', 'damocles'] as const) {
	test(`standby saves a sector that ${caller} ignores`, LONG, async () => {
		using world = await start(caller, 'standby');
		assert.deepEqual(await faultsAfterDeadline(world), []);
	});
}

test('a sector with an ordinary copy on another storage node pages nobody', LONG, async () => {
	using world = await start('curio', 'watch', { machines: [MAIN, STORE, storage('mirror')] });
	await expectNone(world, 50);
	assert.deepEqual(await statesOf(world), ['safe']);
});

test('a cache that only one search finds incomplete pages nobody, but a later loss does', LONG, async () => {
	using world = await start('damocles', 'watch', { startEpoch: open - 200 });
	await world.until('the first search', () => world.machine('store').searches > 0, 20);
	traitsOf(world).clear();
	await world.untilHealthy();
	const isSafe = async (): Promise<void> => assert.deepEqual(await statesOf(world), ['safe']);
	for (let epoch = 0; epoch < 20; epoch++) await world.epochs(1).then(isSafe);
	traitsOf(world).set('s-t01000-2', 'no-t_aux');
	await world.epochs(SEARCH_EPOCHS - 30);
	await expectPage(world, /lacks t_aux/);
});

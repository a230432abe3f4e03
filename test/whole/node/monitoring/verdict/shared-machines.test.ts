/** What is lost with a machine whose disks other members read. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MachineLayout } from '../../../../sim/whole/layout.ts';
import {
	complete,
	DUE,
	expectNext,
	expectNone,
	SECTORS,
	startHealthy,
	statesOf,
} from '../../../../sim/whole/steps/monitored.ts';
import type { World } from '../../../../sim/whole/world.ts';
import { LONG, SWEPT, sweep } from '../../../../support/sweep.ts';

const SERVER: MachineLayout = { name: 'server', roles: ['storage'], disks: { '/mnt/b': { 1000: [3, 4] } } };
const VIEWS = { 'a network mount': { mounts: ['/mnt/b'] }, 'proxy storage': { hasProxy: true } };

function start(view: Partial<MachineLayout>): Promise<World> {
	const main = { ...complete('main'), disks: { '/mnt/a': { 1000: [1, 2] } }, ...view };
	const miners = [{ id: 1000, deadlines: { [DUE]: SECTORS } }];
	return startHealthy([main, SERVER], { caller: 'lotus', miners, epochMs: 10_000 });
}

async function listed(world: World, ...filter: string[]): Promise<number[]> {
	const { stdout } = await world.machine('main').cli('sectors', ...filter, '--json');
	return JSON.parse(stdout).miners[0].deadlines.flatMap(({ sectors }) => sectors);
}

for (const [name, view] of sweep(1, Object.entries(VIEWS))) {
	test(`${name} is no spare for the machine that has the disk`, SWEPT, async () => {
		using world = await start(view);
		await world.epochs(1);
		assert.deepEqual(await listed(world, '--lose', 'server'), [3, 4]);
		assert.deepEqual(await listed(world, '--lose', 'main'), [1, 2]);
		assert.deepEqual(await listed(world, '--one-holder'), SECTORS);
		assert.match((await world.machine('main').cli('sectors')).stdout, /Lost if server dies: 2 sectors/);

		world.machine('server').switchOff();
		await world.epochs(3);
		assert.notDeepEqual(await statesOf(world), ['safe']);
		assert.deepEqual(await listed(world, '--no-holder'), [3, 4]);
		await expectNext(world, 'critical member-down');
		await expectNone(world);
		await world.machine('server').switchOn();
		await expectNext(world, 'resolved member-down');
	});

	test(`${name} is a spare for a node that dies on a running machine`, SWEPT, async () => {
		using world = await start(view);
		world.machine('server').kill();
		await expectNext(world, 'warning member-down');
		assert.deepEqual(await statesOf(world), ['safe']);
	});
}

test('a lost disk pages for its own machine, although proxy storage still lists its sectors', LONG, async () => {
	using world = await start({ hasProxy: true });
	const [disk] = world.machine('server').disks;
	disk.outage = 'unmounted';
	assert.match((await expectNext(world, 'critical storage-unavailable')).fix, /^On server, restore the mount/);
	await expectNone(world);
	disk.outage = undefined;
	await expectNext(world, 'resolved storage-unavailable');
});

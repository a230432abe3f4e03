/** The miner is active, and its software still has WindowPoSt on. Whatever one side can prove in time must land. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type CallerKind, type Layout, range } from '../../../../sim/whole/layout.ts';
import { setWindowPost } from '../../../../sim/whole/operator/provider.ts';
import { epochsOf } from '../../../../sim/whole/steps/deadline-steps.ts';
import { expectAmong, layoutOf } from '../../../../sim/whole/steps/monitored.ts';
import { json, run } from '../../../../sim/whole/steps/operator-steps.ts';
import { World } from '../../../../sim/whole/world.ts';
import { LONG, SWEPT, sweep } from '../../../../support/sweep.ts';

const { challenge, open, close } = epochsOf(1);
const EPOCH_MS = 10_000;
const PARTS: Partial<Record<CallerKind, Layout['softwareMachines']>> = {
	lotus: [
		{ name: 'server', stores: ['/b'] },
		{ name: 'post', proves: 'window' },
	],
	curio: [
		{ name: 'server', stores: ['/b'] },
		{ name: 'post', stores: ['/a'], proves: 'window' },
	],
};

/** Each partition has one sector on each disk. The epochs are those of one proof. */
async function start(
	caller: CallerKind,
	{ partitions = 1, meshEpochs = 3, ownEpochs = 3, mode = 'active' } = {},
): Promise<World> {
	const sectors = range(2 * partitions);
	const stored = (rest: number) => ({ 1000: sectors.filter((sector) => sector % 2 === rest) });
	const machines = [
		{
			name: 'main',
			roles: ['chain', 'submitter', 'storage'],
			disks: { '/a': stored(0), '/b': stored(1) },
			receivers: ['ops'],
			hasRecord: true,
		},
		{ name: 'gpu', roles: ['prover'], proveMs: meshEpochs * EPOCH_MS },
	] as const;
	const miners = [{ id: 1000, mode, isChangingOver: true, partitionSectors: 2, deadlines: { 1: sectors } }];
	const times = { epochMs: EPOCH_MS, proveMs: ownEpochs * EPOCH_MS, startEpoch: challenge - 12 - meshEpochs };
	const world = await World.start(layoutOf(machines, { caller, softwareMachines: PARTS[caller], miners, ...times }));
	await world.runTo(challenge - 6);
	return world;
}

async function faultsAfterDeadline(world: World): Promise<number[]> {
	await world.find(() => world.chain.hasLanded(1000, 1), close + 1 - world.chain.height);
	assert.ok(world.chain.hasLanded(1000, 1));
	return world.chain.faults(1000);
}

/** What `status` says about the take-over, once the node has asked the program again. */
async function takeOverOf(world: World): Promise<string> {
	await world.time.run(40_000);
	return /^Mode +f01000: .*?the take-over is (.*)/im.exec(await run(world.machine('main'), 'status'))?.[1];
}

for (const caller of sweep(1, ['lotus', 'curio'] as const)) {
	test(`the mesh lands its proof before ${caller} lands the skips of a dead storage server`, SWEPT, async () => {
		using world = await start(caller);
		world.callers[0].part('server').kill();
		assert.deepEqual(await faultsAfterDeadline(world), []);
	});
}

test('a restart of our own node does not make standby send a part of a batch', async () => {
	using world = await start('lotus', { partitions: 3, meshEpochs: 16, mode: 'standby' });
	await world.runTo(challenge + 2);
	await world.machine('main').stop();
	await world.machine('main').start();
	await world.runTo(open + 3);
	const gpu = world.machine('gpu');
	assert.equal(gpu.hardware.proven.filter(({ sectors }) => sectors.length === 2).length, 1);
	gpu.kill();
	assert.deepEqual(await faultsAfterDeadline(world), []);
});

test('a dead storage server puts the miner at risk if the old WindowPoSt is faster than the mesh', LONG, async () => {
	using world = await start('lotus', { meshEpochs: 28 });
	await faultsAfterDeadline(world);
	await world.runTo(close + 3);
	world.callers[0].part('server').kill();
	const page = await expectAmong(world, 'critical miner-software-down');
	assert.doesNotMatch(page.text, /still safe/);
	assert.equal((await world.verdicts())[0].state, 'at-risk');
});

for (const caller of ['lotus', 'damocles'] as const) {
	test(`an edit of the config of ${caller} counts only after its own restart`, async () => {
		using world = await start(caller);
		const [program] = world.callers;
		const main = world.machine('main');
		assert.match(await takeOverOf(world), /^not finished.*still has its WindowPoSt on/);
		await main.stop();
		setWindowPost(program, false);
		await main.start();
		assert.match(await takeOverOf(world), /^not finished.*Restart it/);
		setWindowPost(program, true);
		assert.match(await takeOverOf(world), /^not finished.*still has its WindowPoSt on/);
		setWindowPost(program, false);
		await program.restart();
		assert.match(await takeOverOf(world), /^finished/);
		program.kill();
		await main.stop();
		await main.start();
		assert.match(await takeOverOf(world), /^finished/);
		setWindowPost(program, true);
		await program.start();
		assert.match(await takeOverOf(world), /^not finished/);
	});
}

test('a Curio that is cordoned or refuses our token may still send', async () => {
	using world = await start('curio');
	const [curio] = world.callers;
	const post = curio.part('post');
	const stateOf = async () => (await json(world.machine('main'), 'mode')).miners[0].oldWindowPost.state;
	assert.match(await run(world.machine('main'), 'mode'), /the take-over is not finished.*EnableWindowPost = false/);
	post.isCordoned = true;
	assert.match(await takeOverOf(world), /^not finished.*post\.invalid/);
	post.isCordoned = false;
	setWindowPost(curio, false);
	await curio.restart();
	assert.match(await takeOverOf(world), /^finished/);
	assert.match(await run(world.machine('main'), 'mode shadow', 5), /WindowPoSt\s+is\s+switched\s+off\s+in\s+Curio/);
	post.kill();
	assert.match(await takeOverOf(world), /^finished/);
	assert.equal(await stateOf(), 'off');
	post.answer = async () => ({ status: 401, body: '' });
	post.start();
	assert.match(await takeOverOf(world), /^not finished.*cannot read the tasks of Curio on post\.invalid/);
	assert.equal(await stateOf(), 'may-send');
});

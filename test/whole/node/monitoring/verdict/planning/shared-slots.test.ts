/** Several miners compete for slots whose proofs take minutes. The chain shows whether the mesh judged its load well. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type MinerLayout, range, sectorsOf } from '../../../../../sim/whole/layout.ts';
import { CHALLENGE, DUE } from '../../../../../sim/whole/plan.ts';
import { incidentsOf } from '../../../../../sim/whole/steps/deadline-steps.ts';
import { complete, expectNone, layoutOf } from '../../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../../sim/whole/world.ts';
import { LONG } from '../../../../../support/sweep.ts';

const EPOCH_MS = 30_000;

function minerOf(id: number, partitions: number, more: Partial<MinerLayout>): MinerLayout {
	return { id, partitionSectors: 2, deadlines: { [DUE]: range(2 * partitions) }, ...more };
}

function disksOf(miners: readonly MinerLayout[]) {
	return { '/a': Object.fromEntries(miners.map((miner) => [miner.id, sectorsOf(miner)])) };
}

async function assertAllLand(world: World): Promise<void> {
	for (const { id, periodOffset = 0 } of world.layout.miners) {
		const epochs = CHALLENGE + 80 + periodOffset - world.chain.height;
		await world.until(`f0${id} lands`, () => world.chain.hasLanded(id, DUE), epochs);
		assert.deepEqual(world.chain.faults(id), []);
	}
}

/** The last proof runs from 24 to 14 epochs before its close. */
async function threeStaggeredMiners(): Promise<World> {
	const miners = [4, 3, 3].map((partitions, i) => minerOf(1000 + i, partitions, { periodOffset: 17 * i }));
	const machines = [{ ...complete('one'), disks: disksOf(miners) }];
	const timing = { epochMs: 10_000, proveMs: 100_000, startEpoch: CHALLENGE - 16 };
	const world = await World.create(layoutOf(machines, { miners, ...timing }));
	await world.machine('one').start();
	return world;
}

test('three staggered miners that just fit into one slot all land, without a page', LONG, async () => {
	using world = await threeStaggeredMiners();
	await assertAllLand(world);
	await expectNone(world, 1);
});

test('a proof that was on schedule pages before the safety margin if it takes too long', LONG, async () => {
	using world = await threeStaggeredMiners();
	const { close } = world.chain.deadline(1002, DUE);
	await world.runTo(close - 28);
	world.machine('one').hardware.proveMs *= 3;
	await world.runTo(close - 8);
	const incidents = await incidentsOf(world.machine('one'), 'deadline-at-risk');
	assert.partialDeepStrictEqual(incidents, [{ severity: 'critical', miners: ['f01002'] }]);
});

test('the proofs that an attached program has not sent yet do not count against its next deadline', LONG, async () => {
	const deadlines = { [DUE]: range(10), [DUE + 1]: range(10, 10) };
	const miners = [minerOf(1000, 5, { mode: 'watch', deadlines })];
	const machines = [
		{ name: 'one', roles: ['chain', 'storage'], disks: disksOf(miners), hasAdapter: true },
		{ name: 'two', roles: ['prover'] },
	];
	const timing = { epochMs: 10_000, proveMs: 110_000, startEpoch: CHALLENGE - 20 };
	using world = await World.create(layoutOf(machines, { caller: 'lotus', miners, ...timing }));
	for (const machine of world.machines) await machine.start();
	await world.runTo(CHALLENGE + 40);
	for (const machine of world.machines) {
		const { tightest } = JSON.parse((await machine.cli('plan', '--json')).stdout);
		assert.deepEqual(tightest.problems, [], machine.name);
	}
});

test('when two attached miners no longer fit into the slots, one goes back to Lotus in time', LONG, async () => {
	const miners = [1000, 1001].map((id) => minerOf(id, 3, { mode: 'watch' }));
	const machines = [
		{ name: 'one', roles: ['chain', 'storage', 'prover'], disks: disksOf(miners), hasAdapter: true },
		{ name: 'two', roles: ['prover'] },
	];
	const timing = { epochMs: EPOCH_MS, proveMs: 45 * EPOCH_MS, startEpoch: CHALLENGE - 20 };
	using world = await World.create(layoutOf(machines, { caller: 'lotus', miners, ...timing }));
	for (const machine of world.machines) {
		machine.hardware.proveMs = 15 * EPOCH_MS;
		await machine.start();
	}
	await world.runTo(CHALLENGE - 2);
	world.machine('two').kill();
	await assertAllLand(world);
	assert.equal(world.callers.flatMap(({ provedAlone }) => [...provedAlone]).length, 1, 'the miners that went back');
});

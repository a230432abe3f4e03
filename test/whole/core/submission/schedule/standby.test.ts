/** Standby beside miner software with its default settings. The chain's faults show what was lost. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Layout, range } from '../../../../sim/whole/layout.ts';
import { rememberLandings } from '../../../../sim/whole/operator/proof-times.ts';
import { epochsOf, incidentsOf, metricOf, TIMING } from '../../../../sim/whole/steps/deadline-steps.ts';
import { complete } from '../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../sim/whole/world.ts';
import { LONG, SWEPT, sweep } from '../../../../support/sweep.ts';

const MINER = 1000;
const { challenge, open, close } = epochsOf(1);

/**
 * By default, partition n has the sectors 2n and 2n + 1. Only the miner software can read `unread`, whose node never
 * starts.
 */
async function standBy(
	caller: Layout['caller'],
	partitions: number,
	unread: number[],
	softwareEpochs: number,
	partitionSectors = 2,
	wasAsSlow = false,
): Promise<World> {
	const sectors = range(partitionSectors * partitions);
	const read = sectors.filter((sector) => !unread.includes(sector));
	const world = await World.create({
		...TIMING,
		caller,
		proveMs: softwareEpochs * TIMING.epochMs,
		miners: [{ id: MINER, mode: 'standby', partitionSectors, deadlines: { 1: sectors } }],
		machines: [
			{ ...complete('one'), disks: { '/a': { [MINER]: read } }, hasRecord: true },
			{ name: 'two', roles: ['storage'], disks: { '/b': { [MINER]: unread } } },
		],
	});
	world.machine('one').hardware.proveMs = TIMING.epochMs;
	if (wasAsSlow) await rememberLandings(world, softwareEpochs);
	await world.machine('one').start();
	return world;
}

const postedOf = ({ chain }: World): number[] => [...chain.miner(MINER).deadlines[1].posted];

// Each program sends its three partitions in one message, 6 epochs before the close.
for (const [caller, epochs, what, unread] of sweep(1, [
	['lotus', 73, 'one partition', [4, 5]],
	['lotus', 73, 'half of a partition', [5]],
	['damocles', 63, 'one partition', [0, 1]],
] as const)) {
	test(`a slow ${caller} lands its whole batch although the mesh cannot read ${what}`, SWEPT, async () => {
		using world = await standBy(caller, 3, [...unread], epochs);
		await world.runTo(close + 1);
		assert.deepEqual(world.chain.faults(MINER), []);
		assert.equal(await metricOf(world.machine('one'), 'poster_decisions_total', /decision="sign"/), 0);
	});
}

test('the mesh overtakes a slow batch if it can prove all of it, and leaves the next batch intact', LONG, async () => {
	using world = await standBy('lotus', 6, [10, 11], 36);
	await world.runTo(close - 14);
	assert.deepEqual(postedOf(world), [0, 1, 2]);
	await world.runTo(close + 1);
	assert.deepEqual(world.chain.faults(MINER), []);
});

test('beside a program that answers but sends nothing, the mesh lands all that it can prove', LONG, async () => {
	// One partition is unreadable and every fourth is half readable, so all 19 messages wait until the end.
	const unread = [2, 3, 10, 18, 26, 34];
	using world = await standBy('lotus', 20, unread, 10);
	await world.runTo(challenge);
	world.callers[0].isMute = true;
	await world.runTo(close + 1);
	assert.deepEqual(world.chain.faults(MINER), unread);
});

test('beside a dead program, waiting proofs land before the last epochs', async () => {
	using world = await standBy('lotus', 3, [4, 5], 10);
	await world.runTo(challenge);
	world.callers[0].kill();
	await world.runTo(close - 4);
	assert.deepEqual(postedOf(world), [0, 1]);
});

test('a dead program that is restarted late still lands its whole batch', LONG, async () => {
	using world = await standBy('lotus', 3, [4, 5], 6);
	await world.runTo(challenge);
	world.callers[0].kill();
	await world.runTo(close - 13);
	await world.callers[0].start();
	await world.runTo(close + 1);
	assert.deepEqual(world.chain.faults(MINER), []);
});

test('beside a dead program, `maintenance` keeps the submitter until the epoch of `--before-close`', LONG, async () => {
	using world = await standBy('lotus', 1, [], 10);
	const node = world.machine('one');
	await world.runTo(challenge);
	assert.equal((await node.cli('mode', 'f01000', 'standby', '--before-close', '10')).code, 0);
	world.callers[0].kill();
	await world.runTo(challenge + 25);
	const { interval } = await node.get('/maintenance?node=one&minutes=10');
	await world.epochs(Math.ceil(interval.startInMs / TIMING.epochMs));
	assert.deepEqual(postedOf(world), [0]);
});

test('a held proof is sent at the epoch that its alarm and its claim name', LONG, async () => {
	using world = await standBy('lotus', 2, [3], 99);
	const node = world.machine('one');
	await world.runTo(close - 22);
	const { claims } = await node.get('/claims');
	const { heldUntil } = claims.find(({ partition }) => partition === 1).result;
	await world.runTo(heldUntil - 1);
	assert.match((await incidentsOf(node, 'proof-held'))[0].detail, new RegExp(`held until epoch ${heldUntil},`));
	assert.deepEqual(await incidentsOf(node, 'deadline-at-risk'), []);
	assert.deepEqual(postedOf(world), []);
	await world.runTo(heldUntil + 2);
	assert.equal(await metricOf(node, 'poster_decisions_total', /decision="sign"/), 2);
});

test('giving up the sectors that the mesh cannot read ends the wait of their neighbours', LONG, async () => {
	using world = await standBy('lotus', 3, [3, 4, 5], 99);
	await world.runTo(close - 17);
	assert.deepEqual(postedOf(world), []);
	const { code, stderr } = await world.machine('one').cli('sectors', 'give-up', '--miner', 'f01000', '3-5');
	assert.equal(code, 0, stderr);
	await world.runTo(close - 6);
	assert.deepEqual(postedOf(world), [0, 1]);
});

// One sector in 100 is the most that counts as a few.
test('a proof that goes first is not held for a few missing sectors', async () => {
	using world = await standBy('lotus', 1, [0], 10, 100);
	await world.runTo(challenge);
	world.callers[0].skipped = range(50);
	await world.callers[0].restart();
	await world.runTo(open + 8);
	assert.deepEqual(world.chain.faults(MINER), [0]);
});

// The safety margin begins 72 epochs after the challenge.
for (const [what, ownEpochs, wasAsSlow, faults] of sweep(2, [
	['keeps a sector that only the mesh cannot read, if it lands before the safety margin', 70, false, []],
	['does not keep a proof waiting beyond the safety margin, if it has never been so slow', 74, false, [0]],
	['keeps that sector within the safety margin, if it was as slow yesterday', 74, true, []],
] as const)) {
	test(`a slow lotus-miner ${what}`, SWEPT, async () => {
		using world = await standBy('lotus', 1, [], ownEpochs, 100, wasAsSlow);
		world.machine('one').disks[0].write(MINER, [0], 'denied');
		world.callers[0].ownsFiles = true;
		await world.runTo(close - 3);
		assert.deepEqual([postedOf(world), world.chain.faults(MINER)], [[0], faults]);
	});
}

// lotus-miner sends partitions 0 to 2 in one message, and 3 in another. The mesh cannot read `denied`, and lotus-miner
// skips `skipped` for a reason that no probe shows.
for (const [what, denied, skipped] of sweep(1, [
	['saves a whole batch, and leaves the next one to the program if the mesh lacks a sector of it', [300], [0]],
	['leaves a whole partition to the program if the mesh lacks a sector of its batch', [200], []],
] as const)) {
	test(`\`--before-close 59\` ${what}`, SWEPT, async () => {
		using world = await standBy('lotus', 4, [], 14, 100);
		world.machine('one').disks[0].write(MINER, denied, 'denied');
		Object.assign(world.callers[0], { skipped, ownsFiles: true });
		await world.runTo(challenge);
		await world.setMode(MINER, 'standby', 59);
		await world.runTo(open + 20);
		assert.deepEqual([postedOf(world), world.chain.faults(MINER)], [[0, 1, 2, 3], []]);
	});
}

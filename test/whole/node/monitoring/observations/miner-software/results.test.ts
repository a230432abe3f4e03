/** The miner software proves without the mesh and answers every probe. Only the chain shows how well it works. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type CallerKind, type MinerLayout, range } from '../../../../../sim/whole/layout.ts';
import { declareReadable, disksWith, markFaulty } from '../../../../../sim/whole/sectors.ts';
import { epochsOf, untilLanded } from '../../../../../sim/whole/steps/deadline-steps.ts';
import { complete, expectNext, expectNone, startHealthy, statesOf } from '../../../../../sim/whole/steps/monitored.ts';
import { run } from '../../../../../sim/whole/steps/operator-steps.ts';
import type { World } from '../../../../../sim/whole/world.ts';
import { LONG } from '../../../../../support/sweep.ts';

/** Each of these deadlines has the sector with its own number. */
const DEADLINES = Object.fromEntries(range(5, 1).map((index) => [index, [index]]));

function beside(caller: CallerKind, miners: readonly MinerLayout[], roles = complete('one').roles): Promise<World> {
	const sectors = Object.fromEntries(miners.map(({ id, deadlines }) => [id, Object.values(deadlines).flat()]));
	const machine = { ...complete('one'), roles, disks: { '/disk': sectors }, hasRecord: true };
	// A rescue repeats some requests without sleeping, so they must not count as polls that take epochs.
	return startHealthy([machine], { caller, miners, startEpoch: epochsOf(1).challenge - 20, pollMs: 100 });
}

/** Lets the program prove deadlines 1 to 3. It sends each proof this many epochs after the opening. */
async function buildHistory(world: World, sendEpochs: number): Promise<void> {
	for (const deadline of [1, 2, 3]) await proveAt(world, deadline, sendEpochs);
}

async function proveAt(world: World, deadline: number, sendEpochs: number): Promise<void> {
	const [program] = world.callers;
	const sendEpoch = epochsOf(deadline).open + sendEpochs;
	program.isMute = true;
	await world.skipTo(sendEpoch - 4);
	await world.runTo(sendEpoch);
	program.isMute = false;
	await untilLanded(world, [1000], deadline);
	await world.epochs(3);
}

test(
	'standby reports one outage once, across miners, deadlines and a restart, and the next outage again',
	LONG,
	async () => {
		const miners = [1000, 1001].map((id, i) => ({
			id,
			mode: 'standby' as const,
			deadlines: DEADLINES,
			periodOffset: 12 * i,
		}));
		using world = await beside('curio', miners);
		const [curio] = world.callers;
		const land = async (deadline: number, fromEpoch: number): Promise<void> => {
			await world.skipTo(fromEpoch);
			await untilLanded(world, [1000, 1001], deadline);
			await world.epochs(2);
		};
		curio.isIdle = true;
		await land(1, epochsOf(1).close - 25);
		const { text } = await expectNext(world, 'warning standby-sending');
		assert.match(text, /Curio did not prove deadline 1 of f01000.*blocks and recoveries may have stopped/);
		await world.machine('one').restart();
		await world.epochs(12);
		await land(2, epochsOf(2).close - 25);
		await expectNone(world, 4);
		assert.deepEqual(await statesOf(world), ['safe']);

		await world.skipTo(epochsOf(3).open + 12);
		curio.isIdle = false;
		await expectNext(world, 'resolved standby-sending');
		curio.isIdle = true;
		await world.skipTo(epochsOf(4).close - 25);
		await expectNext(world, 'warning standby-sending');
	},
);

test(
	"a proof that is later than the miner's recent ones pages then, and the page's one command lands it",
	LONG,
	async () => {
		using world = await beside(
			'curio',
			[{ id: 1000, mode: 'shadow', deadlines: DEADLINES }],
			['chain', 'storage', 'prover'],
		);
		const node = world.machine('one');
		await node.installToken('sign');
		await buildHistory(world, 4);
		world.callers[0].isMute = true;
		await world.skipTo(epochsOf(4).open + 5);
		await expectNone(world, 7);
		const { text, epoch } = await expectNext(world, 'critical deadline-at-risk');
		assert.ok(epoch <= epochsOf(4).close - 40, `at ${epoch}`);
		assert.match(text, /^Details: Curio has not sent the proof for deadline 4 of f01000, which closes in /m);
		assert.match(text, /^Fix: The mesh has the proof ready for the open deadline\./m);
		const [, firstCommand] = /`poster-node ([^`]+)`/.exec(text);
		await run(node, firstCommand);
		await untilLanded(world, [1000], 4, epoch + 6);
		await expectNext(world, 'resolved deadline-at-risk');
	},
);

test('an attached Curio that requests nothing pages once, as soon as it is later than usual', async () => {
	const disks = { '/disk': { 1000: Object.values(DEADLINES).flat() } };
	using world = await startHealthy(
		[{ ...complete('one'), roles: ['chain', 'storage', 'prover'], disks, hasAdapter: true }],
		{
			caller: 'curio',
			miners: [{ id: 1000, mode: 'watch', deadlines: DEADLINES }],
			startEpoch: epochsOf(1).challenge - 20,
		},
	);
	await buildHistory(world, 4);
	world.callers[0].isIdle = true;
	await world.skipTo(epochsOf(4).open + 5);
	const { text, epoch } = await expectNext(world, 'critical requests-missing');
	assert.ok(epoch <= epochsOf(4).open + 20, `at ${epoch}`);
	assert.match(text, /^Fix: The mesh has not made the proof for the open deadline yet\./m);
	await expectNone(world);
});

test('a miner that is always slow stays quiet, and still pages before the close if it stops', async () => {
	using world = await beside('lotus', [{ id: 1000, mode: 'watch', deadlines: DEADLINES }], ['chain', 'storage']);
	const pagedDeadlines = () =>
		world.notifications.flatMap(({ status, deadline }) => (status === 'firing' ? deadline : []));
	await buildHistory(world, 43);
	await world.epochs(12);
	assert.deepEqual(pagedDeadlines(), [1, 2, 3]);
	await proveAt(world, 4, 44);
	world.callers[0].isMute = true;
	await world.skipTo(epochsOf(5).close - 18);
	await world.runTo(epochsOf(5).close - 8);
	assert.deepEqual(pagedDeadlines(), [1, 2, 3, 5]);
});

test('a healthy faulty sector that Curio has not declared is reported in time, until it is declared', async () => {
	const deadlines = { 4: [6, 7], 5: [1, 2, 3], 6: [4, 5] };
	using world = await beside('curio', [{ id: 1000, mode: 'watch', deadlines }], ['chain', 'storage']);
	const { chain } = world;
	const messages = () => world.notifications.filter(({ code }) => code === 'recovery-undeclared');
	markFaulty(world, 1000, [1, 2, 4, 6]);
	// The files of sector 2 are still listed, but do not prove.
	const [disk] = disksWith(world, 1000, 2);
	disk.failureOf = (_miner, sector) => (sector === 2 ? { failure: 'mismatch', detail: 'overwritten' } : undefined);
	const { faultCutoff } = chain.deadline(1000, 5);
	// Curio declares sector 6 in time.
	await world.skipTo(chain.deadline(1000, 4).faultCutoff - 43);
	declareReadable(world, 1000, 4);
	await world.epochs(12);
	await world.skipTo(faultCutoff - 48);
	await world.runTo(faultCutoff - 40);
	assert.deepEqual(messages(), []);
	await world.runTo(faultCutoff - 30);
	const [{ text }] = messages();
	assert.match(text, /Curio has declared no recovery for 1 faulty sector \(1\) of f01000/);
	// Curio's row is that of `processHeadChange` in tasks/window/recover_task.go.
	const { PeriodStart, Index } = await chain.call('Filecoin.StateMinerProvingDeadline', 'f01000', null);
	const row = `sp_id = 1000 AND proving_period_start = ${PeriodStart} AND deadline_index = ${Index + 2}`;
	assert.ok(text.includes(`DELETE FROM curio.wdpost_recovery_tasks WHERE ${row};`), text);
	declareReadable(world, 1000, 5);
	await world.until('the resolve', () => messages().at(-1).status === 'resolved', 10);

	// The operator lets the next cutoff pass. Neither that nor a restart is a repair.
	await world.skipTo(faultCutoff + 20);
	await world.epochs(10);
	await world.skipTo(faultCutoff + 61);
	await world.machine('one').restart();
	await world.epochs(18);
	assert.deepEqual(
		messages().map(({ status, deadline }) => `${status} ${deadline}`),
		['firing 5', 'resolved 5', 'firing 6'],
	);
});

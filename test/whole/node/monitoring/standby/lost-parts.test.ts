/**
 * Standby while the miner software loses a part for some time. The failures of the mesh beside healthy software are in
 * test/sim/whole/table.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { endDoubt } from '../../../../sim/whole/end-doubt.ts';
import { killPart } from '../../../../sim/whole/faults/parts.ts';
import { type CallerKind, type Layout, range } from '../../../../sim/whole/layout.ts';
import { recordLosses, unannounced } from '../../../../sim/whole/lost-power.ts';
import { openAt } from '../../../../sim/whole/oracle.ts';
import { epochsOf } from '../../../../sim/whole/steps/deadline-steps.ts';
import { complete, NOTICE_EPOCHS } from '../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../sim/whole/world.ts';
import { SWEPT, sweep } from '../../../../support/sweep.ts';

const DEADLINES = range(7, 1);
const { challenge } = epochsOf(1);
/** Probes and programs count in seconds, so their races need the epochs of mainnet. */
const EPOCH_MS = 30_000;
const LEAD_EPOCHS = 10;
/** After a repair, the program's parts and the mesh's probes get this long. */
const CALM_EPOCHS = 6;
/** Longer than any part of a program needs to start. */
const BOOT_GAP_MS = 25_000;

const PARTS = {
	lotus: [
		{ name: 'store-b', stores: ['/b'] },
		{ name: 'store-c', stores: ['/c'] },
		{ name: 'gpu-1', proves: 'window' },
	],
	curio: [
		{ name: 'store-a', stores: ['/a'], proves: 'window', startMs: 1_000 },
		{ name: 'store-b', stores: ['/b', '/c'], proves: 'window', startMs: 4_000 },
	],
};

const onStore = (list: 'unreadable' | 'unlisted') => (program, path) => {
	program[list].add(path);
	return () => program[list].delete(path);
};

/** Each of these returns its repair. */
const FAULTS = {
	killed: killPart,
	stopped(program) {
		program.kill();
		return () => program.start();
	},
	// Our node loses power too, and is back after the program.
	'power-cut'(program) {
		const { machines, time } = program.world;
		program.kill();
		machines[0].kill();
		return async () => {
			await program.start();
			await time.run(BOOT_GAP_MS);
			await machines[0].start();
		};
	},
	// The mesh still reaches the worker.
	'cut-off': (program, name) => program.world.web.block(program.host, program.part(name).host),
	unreadable: onStore('unreadable'),
	detached: onStore('unlisted'),
};

/** Each deadline has a sector on /a. Its other sector is on /b or /c in turn, so that one deadline reveals only one of them. */
function layoutOf(caller: CallerKind): Layout {
	const sectors = range(2 * DEADLINES.length);
	const stored = (...rests: number[]) => ({ 1000: sectors.filter((sector) => rests.includes(sector % 4)) });
	const disks = { '/a': stored(0, 2), '/b': stored(1), '/c': stored(3) };
	const deadlines = Object.fromEntries(DEADLINES.map((deadline, at) => [deadline, range(2, 2 * at)]));
	return {
		caller,
		softwareMachines: PARTS[caller],
		machines: [{ ...complete('main'), disks, hasRecord: true }],
		miners: [{ id: 1000, mode: 'standby', deadlines }],
		startEpoch: challenge - LEAD_EPOCHS,
		proveMs: 5 * EPOCH_MS,
	};
}

async function land(world: World, deadline: number): Promise<void> {
	const { open, close } = epochsOf(deadline);
	await world.runTo(open);
	await world.until(`deadline ${deadline} lands`, () => world.chain.hasLanded(1000, deadline), close - open);
}

/** Waits for the proofs that the program may have begun during the fault, and does what the messages ask. */
async function calmDown(world: World): Promise<void> {
	// The page says to end the alarm after the repair, and does not say to wait. A skip that lands later raises it again.
	await endDoubt(world);
	await world.epochs(CALM_EPOCHS);
	const { height } = world.chain;
	const begun = DEADLINES.filter((one) => epochsOf(one).challenge <= height && height < epochsOf(one).close);
	for (const deadline of begun) await land(world, deadline);
	await world.epochs(CALM_EPOCHS);
	await endDoubt(world);
}

async function assertProgramSendsNext(world: World): Promise<void> {
	const { chain } = world;
	const sentByMesh = () => chain.call('Filecoin.MpoolGetNonce', chain.senderOf(1000));
	const next = DEADLINES.find((one) => epochsOf(one).challenge >= chain.height);
	await world.runTo(epochsOf(next).open - 1);
	const before = await sentByMesh();
	await land(world, next);
	await world.epochs(1);
	assert.equal(await sentByMesh(), before, 'the mesh pays nothing for a healthy program');
}

/** A page that has announced a loss stays open in place of a second one. Its alarm must still end (docs/alarms.md). */
async function isResolved(world: World, hasLoss: boolean): Promise<boolean> {
	const { incidents } = await world.machine('main').get('/alerts');
	const isAboutLoss = (one) =>
		hasLoss && [one, ...(one.consequences ?? [])].some(({ code }) => /^sectors-(faulty|at-risk)$/.test(code));
	return incidents.every(({ code }) => code !== 'sectors-at-risk') && openAt(world.notifications).every(isAboutLoss);
}

// The epochs count from the first challenge. lotus-miner reads at 1, Damocles at 10, and Curio at 20. A fault that no
// probe shows costs its sector in one deadline.
for (const [caller, fault, from, to, lost = []] of sweep(1, [
	['lotus', 'killed store-b', 0, 3],
	['lotus', 'stopped', 12.1, 12.2],
	['lotus', 'power-cut', 12, 15],
	['curio', 'stopped', 21.1, 21.15],
	['curio', 'power-cut', 18, 22],
	['lotus', 'cut-off gpu-1', 0, 70, [1]],
	['lotus', 'killed gpu-1', 2, 30],
	['lotus', 'stopped', 0, 3],
	['curio', 'stopped', 15, 22],
	['curio', 'unreadable /a', 15, 85, [0]],
	['damocles', 'detached /a', 5, 75, [0]],
] as const)) {
	test(`standby beside ${caller} keeps what it can: ${fault} from epoch ${from} to ${to}`, SWEPT, async () => {
		using world = await World.start(layoutOf(caller));
		const { notifications, time } = world;
		const runUntil = (epoch: number) => time.run((LEAD_EPOCHS + epoch) * EPOCH_MS - time.now);
		const [way, target] = fault.split(' ');
		const losses = recordLosses(world);
		await world.untilHealthy(LEAD_EPOCHS - 3);
		await runUntil(from);
		assert.deepEqual(notifications, []);

		const repair = FAULTS[way](world.callers[0], target);
		await runUntil(to);
		if (way === 'killed' && to - from > NOTICE_EPOCHS) {
			const named = notifications.find(({ text }) => text.includes(target));
			assert.ok(named?.epoch <= challenge + from + NOTICE_EPOCHS, `a message names ${target} in time`);
		}
		await repair();

		await calmDown(world);
		await assertProgramSendsNext(world);
		assert.deepEqual(world.chain.faults(1000), lost);
		await world.until('the messages resolve', () => isResolved(world, lost.length > 0), 30);
		assert.deepEqual(unannounced(losses, notifications), []);
	});
}

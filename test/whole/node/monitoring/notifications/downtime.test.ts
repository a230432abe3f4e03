/** The operator takes a part down and brings it back exactly as printed. Nothing may be lost, and nothing may page. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { senderSteps } from '../../../../../src/node/programs/curio/sender-steps.ts';
import type { Layout, MachineLayout, Mode } from '../../../../sim/whole/layout.ts';
import type { Curio } from '../../../../sim/whole/programs/curio.ts';
import { epochsOf } from '../../../../sim/whole/steps/deadline-steps.ts';
import { complete, expectAmong, inject, SECTORS, startHealthy } from '../../../../sim/whole/steps/monitored.ts';
import { json, run } from '../../../../sim/whole/steps/operator-steps.ts';
import type { World } from '../../../../sim/whole/world.ts';
import { LONG, SWEPT, sweep } from '../../../../support/sweep.ts';

const MINUTE_EPOCHS = 15;
const { open, close } = epochsOf(2);
const ONE: MachineLayout = { ...complete('one'), hasRecord: true, fullNodes: [-1], disks: { '/a': { 1000: [1, 3] } } };
const STORE: MachineLayout = { name: 'curio-2', roles: ['storage'], disks: { '/b': { 1000: [2, 4] } } };

function start(
	mode: Mode,
	machines: readonly MachineLayout[],
	caller: Layout['caller'],
	more: Partial<Layout> = {},
): Promise<World> {
	const miners = [{ id: 1000, mode, deadlines: { 2: SECTORS } }];
	return startHealthy(machines, { miners, caller, epochMs: 60_000 / MINUTE_EPOCHS, startEpoch: open - 50, ...more });
}

/** Curio's first machine proves. Its second runs beside the member curio-2, and only serves that member's disk. */
async function besideCurio(mode: Mode): Promise<World> {
	const world = await start(mode, [ONE, STORE], 'curio');
	const [prover, store] = (world.callers[0] as Curio).machines;
	prover.stores = ['/a'];
	Object.assign(store, { stores: ['/b'], enablesWindowPost: false, enablesWinningPost: false });
	await world.epochs(9);
	return world;
}

function besideLotus(mode: Mode, more: Partial<MachineLayout>): Promise<World> {
	const host: MachineLayout = { ...STORE, name: 'host', runs: ['miner-software', 'full-node'] };
	return start(mode, [{ ...ONE, ...more }, host], 'lotus');
}

function serversOf(world: World, part: string): readonly { kill(): void; start(): unknown }[] {
	if (part === '--software') return world.callers;
	if (part === '--full-node') return world.chain.fullNodes;
	const machine = world.machine(part);
	const curio = part === STORE.name ? (world.callers[0] as Curio).machines.slice(1) : [];
	return [{ kill: () => machine.switchOff(), start: () => machine.switchOn() }, ...curio];
}

async function muteAsPrinted(world: World, part: string, minutes: number): Promise<void> {
	const answer = await run(world.machine('one'), `maintenance ${part} --minutes ${minutes}`);
	assert.match(answer, /can be down from now/);
	for (const [line] of answer.matchAll(/alerts mute .*/g)) await run(world.machine('one'), line);
}

async function assertNothingLost(world: World): Promise<void> {
	await world.until('the proofs', () => world.chain.hasLanded(1000, 2), close - world.chain.height);
	assert.deepEqual(world.chain.faults(1000), []);
}

const DOWNTIMES = [
	['the machine of lotus-miner and its full node', 'host', () => besideLotus('shadow', { hasProxy: true })],
	['a storage server of Curio', STORE.name, () => besideCurio('shadow')],
	['the full node of Curio', '--full-node', () => besideCurio('standby')],
	['an attached lotus-miner', '--software', () => besideLotus('watch', { hasAdapter: true, hasProxy: true })],
] as const;

for (const [name, part, create] of sweep(1, DOWNTIMES)) {
	test(`the printed mutes keep the downtime of ${name} from paging`, SWEPT, async () => {
		using world = await create();
		await muteAsPrinted(world, part, 2);
		const servers = serversOf(world, part);
		for (const server of servers) server.kill();
		await world.epochs(1.6 * MINUTE_EPOCHS);
		for (const server of servers) await server.start();
		await assertNothingLost(world);
		const pages = world.notifications.filter(({ severity }) => severity === 'critical').map(({ text }) => text);
		assert.deepEqual(pages, []);
	});
}

test('work on Curio that overruns pages in time, and the page starts its machines in a safe order', LONG, async () => {
	using world = await besideCurio('shadow');
	const curio = world.callers[0] as Curio;
	await muteAsPrinted(world, '--software', 1);
	for (const machine of curio.machines) machine.kill();
	await world.epochs(MINUTE_EPOCHS - 1);
	const { text } = await expectAmong(world, 'critical miner-software-down');
	await world.runTo(open + 1);
	for (const [host] of /^Fix: .*/m.exec(text)[0].matchAll(/[\w-]+\.invalid/g)) {
		curio.machines.find((machine) => machine.host === host).start();
		await world.epochs(4);
	}
	await assertNothingLost(world);
});

/** Both machines prove, and each serves its own disk. */
function besideEqualMachines(more: Partial<Layout> = {}): Promise<World> {
	const softwareMachines = [
		{ name: 'one', stores: ['/a'], proves: 'window' },
		{ name: STORE.name, stores: ['/b'], proves: 'window' },
	] as const;
	return start('shadow', [ONE, STORE], 'curio', { softwareMachines, ...more });
}

test('the page starts a Curio whose machines all prove and store without a lost sector', async () => {
	using world = await besideEqualMachines();
	await world.epochs(9);
	assert.match(await run(world.machine('one'), 'maintenance --software --minutes 1'), /skip sectors, in any order/);
	const curio = world.callers[0] as Curio;
	curio.kill();
	await world.epochs(4);
	const { text } = await expectAmong(world, 'critical miner-software-down');
	await world.runTo(open + 1);
	const [, last] = /every machine except ([\w-]+)\S+, without the layer/.exec(text) ?? assert.fail(text);
	for (const machine of curio.machines.filter((one) => one !== curio.part(last))) {
		machine.enablesWindowPost = false;
		machine.start();
	}
	await world.epochs(4);
	curio.part(last).start();
	await assertNothingLost(world);
});

test('the restart that `senders` prints loses no sector of such a Curio', LONG, async () => {
	const miners = [{ id: 1000, mode: 'shadow' as const, deadlines: { 1: [1, 2], 2: [3, 4] } }];
	using world = await besideEqualMachines({ miners, startEpoch: epochsOf(1).open - 25 });
	const curio = world.callers[0] as Curio;
	const [command] = senderSteps([{ sender: 'f3new', keyFile: null }]).at(-1).lines;
	// The mesh has timed Curio by now, and knows that a late start would still land the proof.
	await world.runTo(open - 4);
	const isAllowed = async () =>
		/can be down from now/.test(await run(world.machine('one'), command.replace(/poster-node (.*) 5/, '$1 1')));
	for (const machine of curio.machines.toReversed()) {
		await world.until('a time for the restart', isAllowed, 60);
		machine.kill();
		await world.epochs(MINUTE_EPOCHS - 4);
		machine.start();
		await world.epochs(2);
	}
	await world.runTo(close + 1);
	assert.deepEqual(world.chain.faults(1000), []);
});

test('without an interval, such a Curio restarts across an opening while the mesh sends', LONG, async () => {
	using world = await besideEqualMachines();
	await world.runTo(open - 4);
	await run(world.machine('one'), 'mode f01000 active --borrow');
	for (const machine of (world.callers[0] as Curio).machines.toReversed()) {
		machine.kill();
		await world.epochs(MINUTE_EPOCHS - 4);
		machine.start();
		await world.epochs(2);
	}
	await assertNothingLost(world);
});

test('the answers for Curio give the order of a restart, and count the sectors of a server once', async () => {
	using world = await besideCurio('shadow');
	const node = world.machine('one');
	const { deadlines } = await json(node, `plan --lose ${STORE.name}`);
	assert.equal(deadlines.find(({ deadline }) => deadline === 2).lostSectors, 2);
	assert.match(await run(node, 'maintenance --software --minutes 1'), /start them last/);
	// Other miners may share that full node, so an answer for one miner could cost their deadlines.
	await run(node, 'maintenance --full-node --miner f01000 --minutes 1', 2);
});

test("the miner software's loopback address on another member is accepted, and is not listed as such", async () => {
	using world = await start(
		'shadow',
		[
			{ ...ONE, hasRecord: false },
			{ ...STORE, hasRecord: true, runs: ['miner-software'] },
		],
		'lotus',
	);
	const node = world.machine('one');
	assert.match(await run(node, 'maintenance --software nowhere --minutes 1', 1), /It knows curio-2:2345\./);
	for (const address of ['127.0.0.1:2345', 'curio-2:2345'])
		assert.deepEqual((await json(node, `maintenance --software ${address} --minutes 1`)).problems, ['no-software']);
});

test('standby covers no downtime of the miner software while its sender cannot pay', async () => {
	using world = await start('standby', [{ ...complete('one'), hasRecord: true }], 'lotus');
	const endedBy = async () => (await json(world.machine('one'), 'maintenance --software --minutes 1')).interval.endedBy;
	assert.equal(await endedBy(), null);
	await inject(world, 'sender-empty f01000');
	await expectAmong(world, 'critical sender-refused');
	assert.equal((await endedBy())?.deadline, 2);
});

test('lost sectors leave more time only if the miner software cannot run without their machine', LONG, async () => {
	const host: MachineLayout = { ...STORE, name: 'host', disks: { '/b': { 1000: [2] } }, runs: ['miner-software'] };
	const other: MachineLayout = { ...STORE, name: 'other', disks: { '/c': { 1000: [4] } } };
	using world = await start('shadow', [ONE, host, other], 'lotus');
	const { challenge } = world.chain.deadline(1000, 2);
	const endOfTimeLeft = async (): Promise<number> => {
		await world.epochs(7);
		const { verdicts } = await world.machine('one').get('/verdicts');
		return world.chain.height + (verdicts[0].epochsLeft ?? Infinity);
	};
	world.machine('host').kill();
	assert.ok((await endOfTimeLeft()) <= challenge, 'lotus-miner still runs');
	world.machine('host').switchOff();
	const end = await endOfTimeLeft();
	assert.ok(end > challenge + 10 && end < close, `it ends ${end - challenge} epochs after the challenge`);
	world.machine('other').switchOff();
	assert.ok((await endOfTimeLeft()) <= challenge, 'lotus-miner could return before the other machine');
	await world.machine('other').switchOn();
	await world.runTo(end - 1);
	await world.machine('host').switchOn();
	await assertNothingLost(world);
});

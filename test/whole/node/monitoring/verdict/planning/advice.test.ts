/** Advice that the simulated operator does not draw. Each test follows it to its last epoch, and looks at the chain. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Layout, MachineLayout, Mode } from '../../../../../sim/whole/layout.ts';
import { setWindowPost } from '../../../../../sim/whole/operator/provider.ts';
import type { Curio } from '../../../../../sim/whole/programs/curio.ts';
import { epochsOf } from '../../../../../sim/whole/steps/deadline-steps.ts';
import { complete, SECTORS, startHealthy } from '../../../../../sim/whole/steps/monitored.ts';
import { json, run } from '../../../../../sim/whole/steps/operator-steps.ts';
import type { World } from '../../../../../sim/whole/world.ts';
import { LONG, SWEPT, sweep } from '../../../../../support/sweep.ts';

const EPOCH_MS = 4_000;
const { open, close } = epochsOf(2);
const ONE: MachineLayout = {
	...complete('one'),
	hasRecord: true,
	disks: { '/a': { 1000: [1, 3] }, '/b': { 1000: [2, 4] } },
};

function start(mode: Mode, more: Partial<Layout>, machine = ONE): Promise<World> {
	const miners = [{ id: 1000, mode, deadlines: { 2: SECTORS }, partitionSectors: 1 }];
	return startHealthy([machine], { miners, epochMs: EPOCH_MS, startEpoch: open - 60, ...more });
}

async function assertNothingLost(world: World): Promise<void> {
	await world.until('the proofs', () => world.chain.hasLanded(1000, 2), close - world.chain.height);
	assert.deepEqual(world.chain.faults(1000), []);
}

/** Keeps the server down for the whole interval, and returns the answer's problems. */
async function takeDown(world: World, what: string, server: { kill(): void; start(): unknown }): Promise<string[]> {
	const { interval, problems } = await json(world.machine('one'), `maintenance ${what} --minutes 1`);
	assert.equal(interval.startInMs, 0);
	assert.equal(interval.endedBy.deadline, 2);
	server.kill();
	await world.time.run(interval.endWallMs - interval.startWallMs);
	await server.start();
	return problems;
}

test('a Curio machine that only serves sectors is back before the others read them', async () => {
	using world = await start('shadow', { caller: 'curio' });
	const [prover, store] = (world.callers[0] as Curio).machines;
	prover.stores = ['/a'];
	Object.assign(store, { stores: ['/b'], enablesWindowPost: false, enablesWinningPost: false });
	await world.epochs(9);
	const refusal = await run(world.machine('one'), 'maintenance --software curio-9.invalid --minutes 1', 1);
	assert.match(refusal, /knows no machine.*curio-2/s);
	assert.deepEqual(await takeDown(world, `--software ${store.host}`, store), ['sectors-lost']);
	await assertNothingLost(world);
});

for (const caller of sweep(1, ['lotus', 'curio', 'damocles'] as const)) {
	test(`a disk of an active miner may stay away longer only while ${caller} makes no WindowPoSt`, SWEPT, async () => {
		const store: MachineLayout = { name: 'store', roles: ['storage'], disks: { '/b': { 1000: [2, 4] } } };
		const machines = [{ ...ONE, disks: { '/a': { 1000: [1, 3] } } }, store];
		const miners = [{ id: 1000, deadlines: { 2: SECTORS } }];
		using world = await startHealthy(machines, { miners, caller, epochMs: EPOCH_MS, startEpoch: open - 80 });
		const [program] = world.callers;
		const outlastsOpening = async () => {
			await world.epochs(4);
			const { interval } = await json(world.machine('one'), 'maintenance store --minutes 1');
			return world.chain.height + (interval.endWallMs - interval.startWallMs) / EPOCH_MS > open;
		};
		for (const isOn of [true, false]) {
			setWindowPost(program, isOn);
			// Only for lotus-miner can the mesh tell an edit of the config from a restart.
			if (caller === 'lotus') assert.equal(await outlastsOpening(), false, `after the edit to ${isOn}`);
			await program.restart();
			assert.equal(await outlastsOpening(), !isOn);
		}
		const machine = world.machine('store');
		await takeDown(world, 'store', { kill: () => machine.switchOff(), start: () => machine.switchOn() });
		await assertNothingLost(world);
	});
}

test('the only full node of an active mesh is back in time for the proofs', LONG, async () => {
	using world = await start('active', { caller: 'lotus' }, { ...ONE, proveMs: 10 * EPOCH_MS });
	const [fullNode] = world.chain.fullNodes;
	assert.deepEqual(await takeDown(world, `--full-node ${fullNode.host}`, fullNode), ['no-chain', 'no-submitter']);
	await assertNothingLost(world);
});

test(
	'the time left holds for a rescue that takes longer than a restart, and leaving it too soon is refused',
	LONG,
	async () => {
		using world = await start('standby', { caller: 'lotus' }, { ...ONE, proveMs: 16 * EPOCH_MS });
		const node = world.machine('one');
		assert.doesNotMatch(await run(node, 'mode f01000 watch'), /Warning/);
		world.callers[0].kill();
		const verdict = async () => (await node.get('/verdicts')).verdicts[0];
		await world.until('the last epoch', async () => (await verdict()).epochsLeft === 1, 90);
		await run(node, (await verdict()).rescue.command.replace('poster-node ', ''));
		await assertNothingLost(world);
		assert.match(await run(node, 'mode f01000 watch', 5), /this puts 1 deadline of f01000 at risk/);
	},
);

test('a drain waits until the deadline no longer needs the node', LONG, async () => {
	using world = await start('active', {}, { ...ONE, proveMs: 16 * EPOCH_MS });
	const node = world.machine('one');
	await world.runTo(close - 20);
	assert.match(await run(node, 'stop --drain'), /Waiting about .* a deadline needs this node now/);
	await assertNothingLost(world);
	await world.until('the node stops', () => !node.isRunning);
});

test('a rescue that comes too late for the open deadline says so', LONG, async () => {
	using world = await start('standby', { caller: 'lotus' }, { ...ONE, proveMs: 16 * EPOCH_MS });
	const node = world.machine('one');
	await run(node, 'mode f01000 watch');
	world.callers[0].kill();
	await world.runTo(open + 3);
	const [{ rescue }] = (await node.get('/verdicts')).verdicts;
	assert.match(rescue.advice, /^A rescue is too late for some proofs of the open deadline/);
	await run(node, rescue.command.replace('poster-node ', ''));
});

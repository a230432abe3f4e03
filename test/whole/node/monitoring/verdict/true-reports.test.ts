/** Alarms and reports must agree with the chain, and with each other. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MachineLayout, MinerLayout, Mode } from '../../../../sim/whole/layout.ts';
import type { Curio } from '../../../../sim/whole/programs/curio.ts';
import {
	epochsOf,
	incidentsOf,
	pushPost,
	untilLanded,
	untilProven,
} from '../../../../sim/whole/steps/deadline-steps.ts';
import {
	CHAIN,
	complete,
	DUE,
	expectNone,
	inject,
	PROVER,
	SECTORS,
	startHealthy,
	storage,
} from '../../../../sim/whole/steps/monitored.ts';
import { LONG, SWEPT, sweep } from '../../../../support/sweep.ts';

const { challenge, open, close } = epochsOf(DUE);

function minerIn(mode: Mode, partitions = 1): MinerLayout[] {
	return [{ id: 1000, mode, deadlines: { [DUE]: SECTORS }, partitionSectors: SECTORS.length / partitions }];
}

test('the time left to repair a prover leaves out the proofs that it has finished', LONG, async () => {
	const proofEpochs = 10;
	const machines = [{ ...complete('chain'), roles: ['chain', 'submitter', 'storage'] } as MachineLayout, PROVER];
	using world = await startHealthy(machines, { miners: minerIn('active', 4), proveMs: proofEpochs * 2_000 });
	const node = world.machine('chain');
	await untilProven(world, node, DUE, 1);
	const repair = await inject(world, 'prover-killed prover');
	const left = async () => (await node.get('/verdicts')).verdicts[0].epochsLeft;
	const epochsLeft = await world.until('a time', left, 20);
	const end = world.chain.height + epochsLeft;
	assert.ok(close - end < 4.5 * proofEpochs, `it allows ${close - end} epochs for three proofs and their messages`);
	await world.runTo(end - 1);
	await repair();
	await untilLanded(world, [1000], DUE);
});

for (const epochsLeft of sweep(1, [10, 1])) {
	test(`a deadline is no longer at risk once its proof has landed, at close - ${epochsLeft}`, SWEPT, async () => {
		using world = await startHealthy([complete('one')], { miners: minerIn('shadow') });
		const atRisk = async () => (await incidentsOf(world.machine('one'), 'deadline-at-risk')).length;
		await world.skipTo(close - 18);
		await world.runTo(close - epochsLeft - 1);
		assert.equal(await atRisk(), 1);
		await pushPost(world, 1000, DUE);
		// A message shows in the miner's state one epoch after its inclusion.
		await world.runTo(close - epochsLeft + 2);
		assert.deepEqual(world.chain.faults(1000), []);
		assert.equal(await atRisk(), 0);
	});
}

test('a member without a full node reports no overload for partitions that Curio has landed', async () => {
	const main: MachineLayout = { ...CHAIN, roles: ['chain', 'submitter', 'prover'] };
	using world = await startHealthy([main, storage('store')], { caller: 'curio', miners: minerIn('standby', 4) });
	await world.setMode(1000, 'watch');
	await world.epochs(2);
	await world.skipTo(open);
	await untilLanded(world, [1000], DUE);
	await world.skipTo(close - 20);
	await world.setMode(1000, 'standby');
	await expectNone(world, 22);
});

test("if the node dies during Curio's call, the page says that the request may have been lost", LONG, async () => {
	const layout = { caller: 'curio', miners: minerIn('watch'), proveMs: 10_000 } as const;
	using world = await startHealthy([{ ...complete('one'), hasAdapter: true }], layout);
	const node = world.machine('one');
	await world.skipTo(open - 1);
	await world.runTo(open + 2);
	node.kill();
	await world.epochs(1);
	await node.start();
	const { text } = await world.until(
		'a page',
		() => world.notifications.find((one) => one.severity === 'critical'),
		25,
	);
	assert.match(text, /request may have been lost/);
	(world.callers[0] as Curio).executeAll(text);
	await untilLanded(world, [1000], DUE);
});

test('Curio is not blamed for a deadline during which its adapter was down', LONG, async () => {
	const machines = [complete('one'), { ...storage('adapter'), hasAdapter: true }];
	using world = await startHealthy(machines, { caller: 'curio', miners: minerIn('standby') });
	await world.skipTo(challenge);
	const repair = await inject(world, 'adapter-killed adapter');
	await untilLanded(world, [1000], DUE);
	await repair();
	await world.epochs(5);
	assert.deepEqual(await incidentsOf(world.machine('one'), 'requests-missing'), []);
});

for (const fault of sweep(1, ['full-node-stalled', 'full-node-hangs'])) {
	test(`after ${fault}, status gives one time left and does not claim to be in sync`, SWEPT, async () => {
		using world = await startHealthy([complete('one')]);
		const node = world.machine('one');
		await untilProven(world, node, DUE, 1);
		await inject(world, `${fault} lotus-1`);
		await world.until('a page', () => world.notifications.length > 0, 30);
		const status = (await node.cli('status')).stdout;
		assert.match(status, /AT RISK \(.* left/);
		assert.doesNotMatch(status, /closes in|State +in sync/);
		assert.match((await node.cli('claims')).stdout, /proven +100% +unknown/);
	});
}

/** A prover's only GPU works, hangs and dies. Its reserve slot proves the last two deadlines. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { Hardware } from '../../../../sim/whole/fakes/worker.ts';
import { range } from '../../../../sim/whole/layout.ts';
import {
	assertPaidOnce,
	epochsOf,
	incidentsOf,
	TIMING,
	untilLanded,
	untilProven,
} from '../../../../sim/whole/steps/deadline-steps.ts';
import { World } from '../../../../sim/whole/world.ts';

const MINER = 1100;

test('a GPU that hangs or dies does not cost a deadline', async (t) => {
	const slots = [{ kind: 'gpu', device: 0 }, { reserve: true }];
	using world = await World.create({
		...TIMING,
		startEpoch: epochsOf(0).open - 200,
		epochMs: 4_000,
		machines: [
			{ name: 'chain-1', roles: ['chain', 'submitter', 'storage'], disks: { '/disk': { [MINER]: range(6) } } },
			{ name: 'gpu-1', roles: ['prover'], config: { prover: { slots }, proofs: { engine: 'stock' } } },
		],
		miners: [{ id: MINER, deadlines: { 1: [0, 1], 2: [2, 3], 3: [4, 5] } }],
	});
	const [node, prover] = world.machines;
	const gpu = new Hardware(join(world.folder, 'gpu'), 2_000);
	prover.hardware.gpu = gpu;
	for (const machine of world.machines) await machine.start();
	const isInUse = async () => (await incidentsOf(node, 'reserve-in-use')).length > 0;
	const reserveProofs = () => prover.hardware.proven.filter(({ miner }) => miner === MINER).length;
	const prove = async (deadline) => {
		await untilProven(world, node, deadline, 1);
		await world.skipTo(epochsOf(deadline).open + 3);
		await untilLanded(world, [MINER], deadline);
	};

	await t.test('the idle reserve slot gets timed, and the plan counts it only without the GPU', async () => {
		const fitsWithoutGpu = async () => (await node.get('/plan?lose=gpu-1/gpu-0').catch(() => ({}))).fits;
		await world.until('the plan counts the reserve slot', fitsWithoutGpu);
		const { stdout } = await node.cli('plan', '--lose', 'gpu-1/gpu-0');
		assert.match(stdout, /with the reserve.*without gpu-1\/gpu-0-device-0/s);
		assert.doesNotMatch((await node.cli('plan')).stdout, /reserve/);
	});
	await t.test('a healthy GPU keeps its work', async () => {
		const before = reserveProofs();
		await prove(1);
		assert.deepEqual([reserveProofs(), await isInUse()], [before, false]);
	});
	await t.test('the reserve slot takes over from a GPU that hangs, and an alarm reports it', async () => {
		gpu.proofs = 'endless';
		await prove(2);
		await world.until('the alarm', isInUse);
	});
	await t.test('the reserve slot stands in for a dead GPU, and the verdict says so', async () => {
		gpu.starved.add('prove');
		await prove(3);
		await world.until('the verdict', async () => {
			const [{ state, reason }] = (await node.get('/verdicts')).verdicts;
			return state === 'safe' && /only with a reserve slot/.test(reason);
		});
		await assertPaidOnce(world, 3, 1);
		assert.deepEqual(world.chain.faults(MINER), []);
	});
});

/**
 * Proves two deadlines after a dry run of the first. During the first, a prover is killed mid-proof and a submitter
 * between signing and pushing. The survivors prove the second.
 */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { COMPUTE_STEPS } from '../../../src/node/operations/control/api.ts';
import { WINDOW_TYPE } from '../../sim/whole/fakes/disk.ts';
import { range } from '../../sim/whole/layout.ts';
import {
	assertPaidOnce,
	claimsOf,
	decisions,
	epochsOf,
	metricOf,
	pendingMessages,
	TIMING,
	untilLanded,
	untilProven,
	windowRequest,
} from '../../sim/whole/steps/deadline-steps.ts';
import { World } from '../../sim/whole/world.ts';
import { tagProof } from '../../support/fakes/tag-verifier.ts';

const MINER = 1100;

test('a mesh whose members die one after another misses nothing and pays once', async (t) => {
	using world = await World.start({
		...TIMING,
		startEpoch: epochsOf(0).open - 200,
		machines: [
			{ name: 'prover-1', roles: ['prover', 'storage'], disks: { '/disk-1': { [MINER]: range(8) } } },
			{ name: 'prover-2', roles: ['prover', 'storage'], disks: { '/disk-2': { [MINER]: range(8) } } },
			{ name: 'chain-1', roles: ['chain', 'submitter'] },
			{ name: 'chain-2', roles: ['chain', 'submitter'], fullNodes: [1] },
		],
		miners: [{ id: MINER, deadlines: { 1: range(4), 2: range(4, 4) }, partitionSectors: 2 }],
	});
	const provers = world.machines.slice(0, 2);
	const submitters = world.machines.slice(2);
	const compute = async (machine, deadline: number, ...more: string[]) => {
		const { code, stdout } = await machine.cli('compute', '--deadline', String(deadline), '--json', ...more);
		return { code, ...JSON.parse(stdout) };
	};
	await world.epochs(2);

	await t.test('at any time of day a deadline is proven as a dry run, which sends nothing', async () => {
		assert.equal((await compute(submitters[0], 1, '--submit')).error.code, 'compute-not-due');
		assert.equal((await compute(provers[0], 1, '--submit')).error.code, 'compute-no-chain');
		const out = join(world.folder, 'proofs');
		// This node has no chain role, so a peer must announce the deadline.
		const { code, state, files, partitions } = await compute(provers[0], 1, '--out', out);
		assert.deepEqual([code, state, partitions.map(({ partition }) => partition)], [0, 'done', [0, 1]]);
		for (const { stepMs, holder, sectors } of partitions) {
			assert.deepEqual([Object.keys(stepMs), sectors], [COMPUTE_STEPS, 2]);
			assert.ok(stepMs.prove >= world.layout.proveMs);
			assert.match(holder, /^prover-/);
		}
		assert.deepEqual(
			files,
			readdirSync(out).map((name) => join(out, name)),
		);
		for (const [index, file] of files.entries()) {
			const { randomness, proofType, skipped, proof, partition } = JSON.parse(readFileSync(file, 'utf8'));
			const valid = tagProof(windowRequest(MINER, range(2, 2 * index), randomness));
			assert.deepEqual([partition, proofType, skipped, Buffer.from(proof, 'base64')], [index, WINDOW_TYPE, [], valid]);
		}
		assert.deepEqual(await pendingMessages(world), []);
		for (const machine of submitters)
			assert.equal(await metricOf(machine, 'poster_decisions_total', /decision="sign"/), 0);
	});

	await t.test('the partitions of a killed prover are taken over', async () => {
		await world.skipTo(epochsOf(1).challenge - 1);
		const isRunning = ({ kind, holders }) => kind === 'post' && holders.length === 1 && holders[0].permille > 0;
		const { work, holders } = await world.until('a running proof', async () =>
			(await claimsOf(submitters[0])).find(isRunning),
		);
		world.machine(holders[0].name).kill();
		for (const witness of submitters) await untilProven(world, witness, 1, 2);
		assert.ok(decisions(world, 'takeover').some((one) => one.work === work && one.source !== holders[0].name));
	});

	await t.test('a submitter killed between signing and sending holds nothing up', async () => {
		await world.skipTo(epochsOf(1).open);
		// The signer's message never leaves its full node.
		for (const index of [0, 1]) await world.chain.call('Devnet.Freeze', true, index);
		const { source, work } = await world.until('a push', () => decisions(world, 'push')[0], 10);
		world.machine(source).kill();
		assert.deepEqual(await pendingMessages(world), []);
		await world.chain.call(
			'Devnet.Freeze',
			false,
			submitters.findIndex(({ isRunning }) => isRunning),
		);
		await untilLanded(world, [MINER], 1, epochsOf(1).open + 20);
		const included = await world.until('the inclusion', () =>
			decisions(world, 'included').find((one) => one.work === work),
		);
		assert.equal(included.reason, 'posted');
		await assertPaidOnce(world, 1, 2);
	});

	await t.test('with half of the mesh dead, compute --submit follows what is due until it is on chain', async () => {
		const survivor = submitters.find(({ isRunning }) => isRunning);
		const { code, state, partitions } = await compute(survivor, 2, '--submit');
		assert.deepEqual([code, state, partitions.length], [0, 'done', 2]);
		for (const { phase } of partitions) assert.match(phase, /^(included|done)$/);
		assert.equal(world.chain.hasLanded(MINER, 2), true);
		await assertPaidOnce(world, 2, 2);
		assert.deepEqual(world.chain.faults(MINER), []);
		assert.equal(world.running.length, 2, 'only the killed nodes exited');
	});
});

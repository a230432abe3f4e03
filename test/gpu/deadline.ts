/** One node with all roles and one GPU slot, on the embedded chain. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { epochsOf, MeshBench } from '../support/mesh-bench.ts';
import { type EmulatedGpu, report } from './emulated-gpu.ts';

const MINER = 1100;
const DEADLINE = 1;

/** Lands the proof of two sealed sectors, and disputes it in vain. Returns the node's status afterwards. */
export async function proveDeadline(t: TestContext, gpu: EmulatedGpu) {
	const bench = await MeshBench.start(t, [{ id: MINER, deadlines: { [DEADLINE]: [0, 1] } }]);
	const { cluster } = bench;
	const config = {
		...bench.chainConfig(),
		storage: { paths: [await bench.storage('node', { [MINER]: [0, 1] })] },
		prover: { slots: [{ kind: 'gpu' }] },
		native: { gpu_worker: gpu.command },
	};
	const roles = ['chain', 'submitter', 'storage', 'prover'] as const;
	await bench.createMesh(bench.mesh([{ name: 'node', example: 'chain-submitter', roles, slots: 1, config }]));
	// The start-up benchmark stays in its first kernel until the real partition cancels it.
	await (await gpu.hold(() => cluster.startNodes(['node'], []))).result;
	(await gpu.hold(() => bench.mineTo(epochsOf(DEADLINE).challenge))).release();
	const node = cluster.node('node');
	await gpu.worksUntil('the proof', async () => (await node.status()).proofTimes.length > 0);
	await bench.closed('node', DEADLINE, 1);
	await bench.assertProven(MINER, DEADLINE, 1);
	assert.deepEqual(await bench.faults(MINER), []);
	const status = await node.status();
	const [{ slot, engine, device }] = status.proofTimes;
	report({ device, verified: true });
	assert.deepEqual([slot, engine], ['gpu-0', 'own']);
	bench.finish();
	return status;
}

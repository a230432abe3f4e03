import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MeshBench } from '../support/mesh-bench.ts';

test('a node without a GPU worker starts, says why its GPU slot is out, and proves in its other slot', async (t) => {
	// Like a missing toolkit, this leaves the node without a worker, and it starts no build where nvcc is installed.
	process.env['POSTER_NATIVE_CUDA'] = '/nowhere/poster-native';
	const bench = await MeshBench.start(t, [{ id: 1100, deadlines: { 1: [0, 1] } }]);
	const config = { prover: { slots: [{ kind: 'gpu', device: 0 }, { kind: 'cpu' }] } };
	const member = { name: 'node', example: 'prover', roles: ['prover'], slots: 2, config };
	await bench.createMesh(bench.mesh([member], { rehearsal: { enabled: false } }));
	await bench.cluster.startNodes(['node'], []);
	const node = bench.cluster.node('node');
	await bench.waitFor('a proof', async () => (await node.status()).proofTimes.length > 0);
	const { slotsOut } = await node.status();
	assert.match(
		slotsOut.map(({ slot, reason, advice }) => `${slot}: ${reason}. ${advice}`).join('\n'),
		/^gpu-0-device-0: \/nowhere\/poster-native is not an executable.*restart the node\.$/,
	);
	bench.finish();
});

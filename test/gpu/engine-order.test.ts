/** A node starts a card on sppark's kernels, and moves to bellperson's when those fail. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { cli } from '../support/cli.ts';
import { MeshBench } from '../support/mesh-bench.ts';
import { proveDeadline } from './deadline.ts';
import { EmulatedGpu } from './emulated-gpu.ts';

/** A prover that has not started yet. */
async function createProver(t: TestContext, gpu: EmulatedGpu) {
	const bench = await MeshBench.start(t, [{ id: 1100, deadlines: { 1: [0, 1] } }]);
	const config = { prover: { slots: [{ kind: 'gpu' }] }, native: { gpu_worker: gpu.command } };
	const member = { name: 'node', example: 'prover', roles: ['prover'], slots: 1, config };
	await bench.createMesh(bench.mesh([member], { rehearsal: { enabled: false } }));
	const node = bench.cluster.node('node');
	return {
		bench,
		node,
		start: () => bench.cluster.startNodes(['node'], []),
		run: (...words) => cli(...words, '--home', node.home.paths.root),
		async engineWhen(reason: RegExp) {
			const engine = async () => (await node.control.get('/nodes')).nodes[0].engines?.[0];
			await gpu.worksUntil(String(reason), async () => reason.test((await engine())?.reason));
			return engine();
		},
	};
}

test('wrong results move a slot to bellperson’s kernels with an alarm, and it returns when sppark’s pass', async (t) => {
	const gpu = new EmulatedGpu('cuda');
	const { bench, node, start, run, engineWhen } = await createProver(t, gpu);
	const hasAlarm = async () => (await node.status()).alarms.some(({ code }) => code === 'own-prover');

	const repair = gpu.set('dry');
	await start();
	const failed = await engineWhen(/sppark's kernels failed: the proof does not verify/);
	assert.deepEqual([failed.engine, failed.kernels, await hasAlarm()], ['own', 'bellperson', true]);
	assert.match((await run('nodes')).stdout, /gpu-0 +window 2KiB +built-in prover \(bellperson\) +sppark/);
	assert.match((await run('doctor')).stdout, /gpu-0, window 2KiB: built-in prover \(bellperson\)/);

	await node.stop();
	repair();
	await start();
	assert.equal((await engineWhen(/its proofs verify/)).kernels, 'sppark');
	assert.equal(await hasAlarm(), false);
	bench.finish();
});

// Such a fault fails all later CUDA calls of the process, so bellperson's kernels need a new worker.
test('a deadline lands with bellperson’s kernels if one of sppark’s writes out of bounds', async (t) => {
	const gpu = new EmulatedGpu('cuda');
	gpu.damageKernel('generate_partial_twiddles', 'add.s64', 'sub.s64');
	const { proofTimes, alarms } = await proveDeadline(t, gpu);
	assert.equal(proofTimes[0].device, 'emulated GPU');
	assert.match(JSON.stringify(alarms), /sppark's kernels failed: .*illegal memory access/);
	assert.doesNotMatch(JSON.stringify(alarms), /bellperson's kernels failed/);
});

test('the first check of a card makes one verified proof with each set of kernels', async (t) => {
	const gpu = new EmulatedGpu('cuda');
	const { bench, run } = await createProver(t, gpu);
	const { stdout, stderr } = await run('bench', 'prove', '--check', '--json');
	const results = JSON.parse(stdout).checks?.map(({ kernels, error }) => `${kernels}: ${error ?? 'passed'}`);
	assert.deepEqual(results, ['bellperson: passed', 'sppark: passed'], stdout + stderr);
	assert.deepEqual(new Set(gpu.lines('launches')), new Set(['sppark', 'cuda']));
	bench.finish();
});

test('doctor and the first check name a driver that is too old for the worker', async (t) => {
	const gpu = new EmulatedGpu('cuda', { driver: 11_080, capability: 8 });
	const { bench, start, run } = await createProver(t, gpu);
	const finding = /FAIL +gpu .*too old: it supports CUDA 11\.8.*driver\s+525/s;
	assert.match((await run('doctor')).stdout, finding);
	const check = await run('bench', 'prove', '--check');
	assert.match(check.stdout + check.stderr, /driver version is insufficient/);
	await start();
	await bench.waitFor('the running node reports it', async () => finding.test((await run('doctor')).stdout));
	bench.finish();
});

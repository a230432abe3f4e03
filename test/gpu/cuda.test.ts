/** The CUDA worker on the emulated driver: the self-test, and the choice of kernels. */
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { readFileSync, statSync } from 'node:fs';
import { test } from 'node:test';
import { descendants } from '../support/descendants.ts';
import { EmulatedGpu, PASCAL } from './emulated-gpu.ts';

const gpu = new EmulatedGpu('cuda');

test('a missing device fails the start and the self-test', async (t) => {
	const none = new EmulatedGpu('none');
	await assert.rejects(none.start(t), { code: 'prover-no-gpu' });
	await assert.rejects(none.selfTest(), /no GPU/);
});

test('the node learns the device’s memory, kernels and CUDA versions at start', async (t) => {
	const card = new EmulatedGpu('cuda', { 'memory-mib': 6144, capability: 8, driver: 12_020 });
	const { memoryBytes, kernels, cuda } = (await card.start(t)).first.gpu;
	assert.equal(memoryBytes, 6 * 2 ** 30);
	assert.deepEqual(kernels, ['bellperson', 'sppark']);
	const [, minor] = /release 12\.(\d+)/.exec(execSync('nvcc --version', { encoding: 'utf8' }));
	assert.deepEqual(cuda, { toolkit: 12_000 + 10 * Number(minor), driver: 12_020, capability: 8 });
});

test('a card before Volta gets only bellperson’s kernels', async (t) => {
	const { first } = await new EmulatedGpu('cuda', PASCAL).start(t);
	assert.deepEqual(first.gpu.kernels, ['bellperson']);
});

test('a card without room for bellperson’s FFT still proves with its MSMs', async (t) => {
	const small = new EmulatedGpu('cuda', { 'memory-mib': 257 });
	const large = new EmulatedGpu('cuda');
	for (const card of [small, large]) await (await card.start(t)).prove({ kernels: 'bellperson' });
	// Each of the six FFTs takes two launches.
	assert.equal(large.launches - small.launches, 12);
	assert.ok(small.launches > 0);
});

test('a device fault fails the self-test', async (t) => {
	t.after(gpu.set('fail-memory'));
	await assert.rejects(gpu.selfTest(), { code: 'self-test-failed', message: /out of memory/ });
});

test('the self-test gets equal proofs from all engines', async () => {
	const { sppark } = await gpu.selfTest();
	assert.deepEqual(Object.keys(sppark), ['ms']);
});

test('the self-test passes on bellperson’s kernels, and rejects sppark’s if they are wrong', async (t) => {
	t.after(gpu.set('dry'));
	const { sppark } = await gpu.selfTest();
	assert.match(sppark.error, /differ/);
});

test('the stock engine redoes a wrong proof of sppark, and also yields to a PoSt of Lotus', async (t) => {
	t.after(gpu.set('dry'));
	const { prove } = await gpu.start(t);
	await assert.rejects(prove({ kernels: 'sppark' }), /does not verify/);
	const { release, result } = await gpu.hold(() => prove({ stock: true }));
	assert.deepEqual([gpu.isLocked('gpu'), gpu.isLocked('priority')], [true, false]);
	const lotus = await gpu.lotusPost(t);
	release();
	await lotus.hasGpu;
	(await gpu.hold(lotus.end)).release();
	const { engine, device } = await result;
	assert.deepEqual([engine, device], ['stock', 'emulated GPU']);
});

test('a GPU slot and a CPU slot hold one copy of resident parameters', async (t) => {
	const shared = new EmulatedGpu('cuda');
	const file = shared.copyParameters();
	const { slots, prove } = await shared.start(t, { memory: 'resident', others: '{ kind = "cpu" }' });
	await Promise.all([prove(), prove({ slot: slots[1] })]);
	const mappings = (await descendants(process.pid))
		.flatMap((pid) => readFileSync(`/proc/${pid}/smaps`, 'utf8').split(/^(?=[0-9a-f]+-[0-9a-f]+ )/m))
		.filter((mapping) => mapping.includes(file));
	const share = (field: string) =>
		mappings.reduce((kib, text) => kib + Number(text.match(`\n${field}: +(\\d+)`)[1]), 0) /
		(statSync(file).size / 1024);
	t.diagnostic(`RSS ${share('Rss').toFixed(2)} and PSS ${share('Pss').toFixed(2)} times the file`);
	// The prover needs all of the file but b_g1.
	assert.ok(share('Rss') > 1.6 && share('Pss') < 1);
});

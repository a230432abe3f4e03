/** sppark's device code runs in the PTX interpreter. The controls damage that code, to show that these tests would notice. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { proveDeadline } from './deadline.ts';
import { EmulatedGpu } from './emulated-gpu.ts';

test('a new card proves a deadline with sppark’s kernels alone, and the proof survives a dispute', async (t) => {
	const gpu = new EmulatedGpu('cuda');
	const { proofTimes, alarms } = await proveDeadline(t, gpu);
	assert.equal(proofTimes[0].device, 'emulated GPU (sppark)');
	assert.deepEqual(new Set(gpu.lines('launches')), new Set(['sppark']));
	assert.deepEqual(gpu.lines('faults'), []);
	// The CPU would repeat an MSM whose sum is off the curve, and raise this alarm.
	assert.ok(!alarms.some(({ code }) => code === 'own-prover'));
});

for (const [vectors, mib] of [
	[3, 8192],
	[0, 128],
]) {
	test(`a proof with ${vectors} vectors on the card holds nothing there while Lotus proves, and then goes on`, async (t) => {
		const gpu = new EmulatedGpu('cuda', { 'memory-mib': mib });
		const { prove } = await gpu.start(t);
		const { release, result } = await gpu.hold(() => prove({ kernels: 'sppark' }));
		const during = gpu.usedBytes;
		const lotus = await gpu.lotusPost(t);
		release();
		await lotus.hasGpu;
		const meanwhile = gpu.usedBytes;
		lotus.end();
		const made = await result;
		assert.deepEqual([made.card.vectors, made.alarm], [vectors, undefined]);
		assert.ok(during > 2 ** 20 && gpu.usedBytes < 40 * 2 ** 20);
		// sppark keeps the tables that its first FFT makes. With the vectors on the card, only the kernels' constants exist yet.
		assert.ok(vectors === 0 ? meanwhile === gpu.usedBytes : meanwhile < 4096, `${meanwhile} bytes`);
	});
}

test('a hole in the parameter file is not taken for a fault of the card', async (t) => {
	const gpu = new EmulatedGpu('cuda');
	const file = gpu.copyParameters();
	const bytes = readFileSync(file);
	const { prove } = await gpu.start(t);
	writeFileSync(file, bytes.fill(0, bytes.length - 192));
	await assert.rejects(
		prove({ kernels: 'sppark' }),
		({ meta, message }) => meta.code === 'bad-params' && message.includes('a point is all zeros'),
	);
});

test('control: one instruction that drops its carry makes the proof invalid', async (t) => {
	const gpu = new EmulatedGpu('cuda');
	gpu.damageKernel('LDE_distribute_powers', 'madc.hi.cc.u32', 'mad.hi.cc.u32');
	const { prove } = await gpu.start(t);
	await assert.rejects(prove({ kernels: 'sppark' }), /does not verify/);
	assert.deepEqual(gpu.lines('faults'), []);
});

for (const [kernel, intact, damaged, fault] of [
	['generate_partial_twiddles', 'add.s64', 'sub.s64', 'access outside global memory'],
	['bit_rev_permutation_z', 'st.global', 'st.shared', 'access outside shared memory'],
	['bit_rev_permutation_z', '+16]', '+12]', 'misaligned access'],
	['bit_rev_permutation_z', '.maxntid 192', '.maxntid 1', 'bad number of threads'],
	['sort', 'add.s32', 'add.f32', 'unknown instruction add.f32'],
]) {
	test(`control: the interpreter reports "${fault}"`, async (t) => {
		const gpu = new EmulatedGpu('cuda');
		gpu.damageKernel(kernel, intact, damaged);
		const { prove } = await gpu.start(t);
		await assert.rejects(prove({ kernels: 'sppark' }), { code: 'prover-failed', message: /sppark: / });
		assert.match(gpu.lines('faults')[0], new RegExp(fault));
	});
}

/** What the CUDA worker reports when the driver fails. The node relies on these codes to blame the device. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EmulatedGpu } from './emulated-gpu.ts';

const ENGINES = { bellperson: {}, stock: { stock: true }, sppark: { kernels: 'sppark' } };

const failure = (code: string, reason: RegExp) => (error) => {
	assert.deepEqual([error.code, error.meta.code], ['prover-failed', code], error.message);
	assert.match(error.message, reason);
	return true;
};

for (const [fault, reason] of Object.entries({
	mismatch: /CUDA error 803: system has unsupported display driver/,
	'fail-context': /CUDA error 2: out of memory/,
	lost: /CUDA error 999/,
})) {
	test(`${fault} at the start: the self-test names the driver’s error`, async () => {
		const gpu = new EmulatedGpu('cuda');
		gpu.set(fault);
		await assert.rejects(gpu.selfTest(), reason);
	});
}

for (const [engine, fields] of Object.entries(ENGINES)) {
	test(`${engine}: full memory is the device’s fault`, async (t) => {
		const gpu = new EmulatedGpu('cuda');
		const { prove } = await gpu.start(t);
		gpu.set('fail-memory');
		await assert.rejects(prove(fields), failure('gpu-fallback', /out of memory/));
	});

	test(`${engine}: a card that is lost during a kernel is the device’s fault`, async (t) => {
		const gpu = new EmulatedGpu('cuda');
		const { prove } = await gpu.start(t);
		const { release, result } = await gpu.hold(() => prove(fields));
		gpu.set('lost');
		release();
		await assert.rejects(result, failure('gpu-fallback', /unknown ?error/i));
	});

	// bellperson's kernels can replace sppark's, but nothing can replace bellperson's.
	const code = engine === 'sppark' ? 'proof-failed' : 'gpu-fallback';
	for (const [fault, reason] of Object.entries({ load: /no kernel image/, launch: /launch ?fail/i })) {
		test(`${engine}: a ${fault} failure gives ${code} with the driver’s error`, async (t) => {
			const gpu = new EmulatedGpu('cuda');
			const { prove } = await gpu.start(t);
			gpu.set(`fail-${fault}`);
			await assert.rejects(prove(fields), failure(code, reason));
		});
	}
}

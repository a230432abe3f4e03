/** A GPU slot from its self-test to a proof on chain, with bellperson's kernels on the back end POSTER_GPU_BACKEND. */
import assert from 'node:assert/strict';
import { readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { WindowPause } from '../../src/node/proving/winning/window-pause.ts';
import { ManualClock } from '../support/manual-clock.ts';
import { proveDeadline } from './deadline.ts';
import { EmulatedGpu, eventually, PASCAL } from './emulated-gpu.ts';

const gpu = new EmulatedGpu(process.env['POSTER_GPU_BACKEND'] ?? 'opencl', PASCAL);

test('the self-test passes on bellperson’s kernels', async () => {
	await gpu.selfTest();
	assert.ok(gpu.launches > 0);
});

// A 2 KiB proof has six chunks. During its first kernel, two are read ahead and the reader waits with the others unread.
test('a read error and a cancel end a proof, and the next one yields to our WinningPoSt and to that of Lotus', async (t) => {
	const file = gpu.copyParameters();
	const bytes = readFileSync(file);
	const { first, prove, steps } = await gpu.start(t, { memory: 'low' });
	const broken = await gpu.hold(prove);
	truncateSync(file, Math.floor(bytes.length / 2));
	broken.release();
	await assert.rejects(
		broken.result,
		({ meta, message }) => meta.code === 'bad-params' && message.includes(`${file}: the file was truncated`),
	);
	assert.ok(!gpu.isLocked('gpu'));
	writeFileSync(file, bytes);

	const stop = new AbortController();
	const cancelled = await gpu.hold(() => prove({ signal: stop.signal }));
	stop.abort();
	await assert.rejects(cancelled.result, { code: 'prover-cancelled' });
	assert.ok(!gpu.isLocked('gpu'));

	const { release, result } = await gpu.hold(prove);
	assert.deepEqual([gpu.isLocked('gpu'), gpu.isLocked('priority')], [true, false]);
	const resume = new WindowPause(new ManualClock(), [first], () => undefined).begin();
	release();
	await eventually('the paused proof releases the GPU', () => !gpu.isLocked('gpu'));

	// The proof was unfinished if resuming it starts another kernel.
	const resumed = await gpu.hold(resume);
	const lotus = await gpu.lotusPost(t);
	resumed.release();
	await lotus.hasGpu;
	(await gpu.hold(lotus.end)).release();
	const { engine, kernels, alarm } = await result;
	assert.deepEqual([engine, kernels, alarm], ['own', 'bellperson', undefined]);
	assert.ok(steps.includes('gpu-0 prove progress'));
});

test('a node proves a deadline in its GPU slot, and the proof survives a dispute', async (t) => {
	await proveDeadline(t, gpu);
});

/** sppark's host code makes the launches, copies and allocations of a full partition. The card checks them, and executes nothing. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { GPU_DRIVER_BYTES, gpuBytesNeeded } from '../../src/domain/circuit-size.ts';
import { PARTITION_CALLS } from './build.ts';
import { EmulatedGpu } from './emulated-gpu.ts';

const MIB = 2 ** 20;
const PROOF_TYPES = { '32 GiB': 13, '64 GiB': 14 };
/** Those of an RTX 3050, an RTX 3090 and an RTX 5090. */
const MULTIPROCESSORS = [20, 82, 170];

function dryRun(proofType: number, card: Record<string, number>) {
	const gpu = new EmulatedGpu('cuda', card);
	gpu.set('dry');
	const [program, ...args] = gpu.command.with(-1, PARTITION_CALLS);
	const { status, stderr } = spawnSync(program, [...args, String(proofType)], { encoding: 'utf8' });
	return { gpu, status, stderr };
}

for (const [size, proofType] of Object.entries(PROOF_TYPES)) {
	for (const multiprocessors of MULTIPROCESSORS) {
		test(`${size} sectors fit the least memory that a node accepts, with ${multiprocessors} multiprocessors`, (t) => {
			const usableMib = (gpuBytesNeeded(proofType, 'auto') - GPU_DRIVER_BYTES) / MIB;
			const { gpu, status, stderr } = dryRun(proofType, { multiprocessors, 'memory-mib': usableMib });
			assert.deepEqual(gpu.lines('faults'), []);
			assert.equal(status, 0, stderr);
			const usedMib = gpu.lines('memory-used').map((bytes) => Math.round(Number(bytes) / MIB));
			const peakMib = Math.max(...usedMib);
			t.diagnostic(`${gpu.launches} launches, and at most ${peakMib} MiB`);
			// The first FFT reaches the peak. sppark keeps its tables, but no later call may leave anything behind.
			const tablesMib = usedMib[usedMib.indexOf(peakMib) + 1];
			assert.equal(usedMib.at(-1), tablesMib);
		});
	}
}

test('control: a full partition does not fit in 4 GiB', () => {
	const { status, stderr } = dryRun(PROOF_TYPES['32 GiB'], { 'memory-mib': 4096 });
	assert.equal(status, 1);
	assert.match(stderr, /out of memory/);
});

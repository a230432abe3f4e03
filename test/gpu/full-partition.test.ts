/** sppark's host code makes the launches, copies and allocations of a full partition. The card checks them, and executes nothing. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { GPU_DRIVER_BYTES, gpuBytesNeeded } from '../../src/domain/proofs/circuit-size.ts';
import { PARTITION_CALLS } from './build.ts';
import { EmulatedGpu } from './emulated-gpu.ts';

const MIB = 2 ** 20;
const TABLES_MIB = 40;
/** A generous allowance for the driver and the worker's two contexts. */
const CONTEXTS_MIB = 1400;
const PROOF_TYPES = { '32 GiB': 13, '64 GiB': 14 };
/** Those of an RTX 3050, an RTX 3090 and an RTX 5090. */
const MULTIPROCESSORS = [20, 82, 170];

function dryRun(proofType: number, card: Record<string, number>) {
	const gpu = new EmulatedGpu('cuda', card);
	gpu.set('dry');
	const [program, ...args] = gpu.command.with(-1, PARTITION_CALLS);
	const { status, stdout, stderr } = spawnSync(program, [...args, String(proofType)], { encoding: 'utf8' });
	return { gpu, status, stderr, vectors: Number(stdout) };
}

function assertFits(t, proofType, card, expectedVectors) {
	const { gpu, status, stderr, vectors } = dryRun(proofType, card);
	assert.deepEqual(gpu.lines('faults'), []);
	assert.equal(status, 0, stderr);
	assert.equal(vectors, expectedVectors);
	const peakBytes = Math.max(...gpu.lines('memory-used').map(Number));
	t.diagnostic(`${gpu.launches} launches, and at most ${Math.round(peakBytes / MIB)} MiB`);
	assert.ok(gpu.usedBytes <= TABLES_MIB * MIB, 'only the tables of the FFTs stay');
}

for (const [size, proofType] of Object.entries(PROOF_TYPES)) {
	for (const multiprocessors of MULTIPROCESSORS) {
		test(`${size} sectors fit the least memory that a node accepts, with ${multiprocessors} multiprocessors`, (t) => {
			const usableMib = (gpuBytesNeeded(proofType, 'auto') - GPU_DRIVER_BYTES) / MIB;
			assertFits(t, proofType, { multiprocessors, 'memory-mib': usableMib }, 0);
		});
	}
}

// These synthesize and read a whole partition, so only the larger circuit runs.
for (const [gib, multiprocessors, vectors] of [
	[6, 20, 0],
	[12, 28, 2],
	[24, 82, 3],
]) {
	test(`a card of ${gib} GB keeps ${vectors} vectors of a full partition`, (t) => {
		assertFits(t, PROOF_TYPES['64 GiB'], { multiprocessors, 'memory-mib': gib * 1024 - CONTEXTS_MIB }, vectors);
	});
}

test('control: a full partition does not fit in 4 GiB', () => {
	const { status, stderr } = dryRun(PROOF_TYPES['32 GiB'], { 'memory-mib': 4096 });
	assert.equal(status, 1);
	assert.match(stderr, /out of memory/);
});

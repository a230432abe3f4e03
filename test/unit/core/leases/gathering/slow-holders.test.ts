/** One prover runs whole deadlines, second by second, with a slow, flaky or dead holder. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { epoch } from '../../../../../src/domain/ids.ts';
import { Random } from '../../../../sim/common/random.ts';
import { MINER, OTHER_MINER } from '../../../../support/core.ts';
import {
	challengeOf,
	dueOf,
	type MinerOptions,
	ProverWorld,
	SECTORS,
	type WorldOptions,
} from '../../../../support/prover-world.ts';

const missedIn = (options: WorldOptions): readonly string[] => new ProverWorld(options).missed();

for (const [what, far] of Object.entries({
	'that is dead': { far: () => null },
	'that brings a sector now and then': { far: () => 6_000 },
	'whose stream breaks after each sector': { far: () => 9_000, breaks: true },
	'that is dead, beside slots that never take the miner': { far: () => null, beside: true },
})) {
	test(`a holder ${what} loses only its own sectors`, () => {
		const miners = [{ miner: MINER, due: { 160: 6 }, near: 600 }];
		assert.deepEqual(missedIn({ miners, proofMs: 240_000, ...far }), []);
	});
}

test('a slow gather does not inflate the hang timeout of the next deadline', () => {
	const miners = [{ miner: MINER, due: { 160: 1, 260: 2 }, near: 600 }];
	assert.deepEqual(missedIn({ miners, far: (at) => (at < 250 ? 8_000 : 0), proofMs: 180_000, hangs: 1 }), []);
});

test('a job waiting for a slow holder does not block partitions whose sectors are available', () => {
	const miners = [
		{ miner: MINER, due: { 160: 2 }, near: 600 },
		{ miner: OTHER_MINER, due: { 164: 6 }, near: SECTORS },
	];
	const world = new ProverWorld({ miners, far: () => 8_000, proofMs: 180_000 });
	// Six proofs take 36 epochs.
	world.runTo(203);
	assert.equal(world.begun, 6);
	assert.deepEqual(world.missed(), []);
});

test('an unproven partition goes before improving a result', () => {
	const miners = [{ miner: MINER, due: { 160: 10 }, near: 900 }];
	assert.deepEqual(missedIn({ miners, far: (at) => (at < 195 ? null : 0), proofMs: 200_000 }), []);
});

test('a takeover near the latest start stops waiting for holders in time', () => {
	const miners = [{ miner: MINER, due: { 160: 1 }, near: 900 }];
	for (const from of [211, 212, 213, 214]) {
		for (const everyMs of [2_000, 3_000]) {
			const missed = missedIn({ miners, far: () => everyMs, proofMs: 600_000, from });
			assert.deepEqual(missed, [], `from ${from}, a sector each ${everyMs} ms`);
		}
	}
});

test('a job delayed by an absent holder preempts a proof that would make it late', () => {
	const miners = [
		{ miner: MINER, due: { 160: 1 }, near: 990 },
		{ miner: OTHER_MINER, due: { 210: 2 }, near: SECTORS },
	];
	assert.deepEqual(missedIn({ miners, far: () => null, proofMs: 420_000 }), []);
});

test('a dry run never preempts a real proof', () => {
	const miners = [
		{ miner: MINER, due: { 460: 2 }, near: SECTORS },
		{ miner: OTHER_MINER, due: {}, near: SECTORS - 1 },
	];
	const world = new ProverWorld({ miners, far: () => null, proofMs: 600_000, from: 310 });
	world.runTo(311);
	const challenge = {
		...challengeOf(OTHER_MINER, 200),
		kind: 'dry',
		nonce: 7,
		open: epoch(270),
		close: epoch(510),
	} as const;
	world.give({ type: 'dry-run', challenge, due: dueOf(1) });
	assert.deepEqual(world.missed(), []);
	assert.equal(world.begun, 3, 'one proof each');
});

test('a job stops when a known result skips no more sectors than it would', () => {
	const miners = [{ miner: MINER, due: { 160: 1 }, near: 900 }];
	const world = new ProverWorld({ miners, far: () => null, proofMs: 600_000, beside: true });
	// The early proof is running.
	world.runTo(180);
	const [job] = world.bench.state.jobs.values();
	assert.ok(job?.phase === 'prove');
	const { work, skipped } = job;
	const result = { work, proof: new Uint8Array(192).fill(251), skipped, refusals: [], proveMs: 600_000 };
	world.answer(world.bench.receive('beside', { kind: 'res', body: result }, 214));
	assert.equal(world.bench.state.jobs.size, 0);
});

for (const [first, later, shift, proofMs] of [
	[2, 2, 4, 180_000],
	[2, 10, 4, 120_000],
	[2, 5, 12, 180_000],
] as const) {
	test(`later partitions on the same slot move the latest start forward: ${later} of them, ${shift} epochs later`, () => {
		const miners = [
			{ miner: MINER, due: { 160: first }, near: 600 },
			{ miner: OTHER_MINER, due: { [160 + shift]: later }, near: 600 },
		];
		assert.deepEqual(missedIn({ miners, far: () => 8_000, proofMs }), []);
	});
}

for (const [later, shift, back, everyMs, proofMs] of [
	[2, 5, 185, 10_000, 300_000],
	[4, 20, 185, 10_000, 300_000],
	[6, 5, 182, 8_000, 200_000],
] as const) {
	test(`an improvement that waits for sectors does not block ${later} unproven partitions`, () => {
		const miners = [
			{ miner: MINER, due: { 160: 2 }, near: 900 },
			{ miner: OTHER_MINER, due: { [160 + shift]: later }, near: 900 },
		];
		const far = (at: number): number => (at < 172 ? 0 : everyMs);
		assert.deepEqual(missedIn({ miners, far, refusesUntil: back, proofMs }), []);
	});
}

test('a running proof does not stop another slot from improving a result', () => {
	const miners = [
		{ miner: MINER, due: { 160: 1 }, near: SECTORS },
		{ miner: OTHER_MINER, due: { 150: 1 }, near: 900 },
	];
	const far = (at: number): number | null => (at < 142 ? 0 : null);
	const world = new ProverWorld({ miners, far, refusesUntil: 185, proofMs: 600_000, slots: 2 });
	assert.deepEqual(world.missed(), []);
	assert.deepEqual(world.leftOut(), [0, 100]);
});

test('an improvement preempts a fresh proof that closes much later', () => {
	const miners = [
		{ miner: MINER, due: { 160: 1 }, near: SECTORS },
		{ miner: OTHER_MINER, due: { 207: 1 }, near: SECTORS },
	];
	const world = new ProverWorld({ miners, far: () => 0, refusesUntil: 212, proofMs: 600_000 });
	assert.deepEqual(world.missed(), []);
	assert.deepEqual(world.leftOut(), [0, 0]);
});

// In each case the holder returns while there is just time for all proofs, if the earliest close comes first.
for (const [what, { partitions, proofEpochs, shift, near, back }] of Object.entries({
	'an early proof is running': { partitions: 1, proofEpochs: 18, shift: 40, near: 900, back: 209 },
	'a later deadline is unproven': { partitions: 1, proofEpochs: 18, shift: 11, near: 0, back: 205 },
	'the next close follows at once': { partitions: 1, proofEpochs: 18, shift: 6, near: 0, back: 200 },
	'a later deadline fills the queue': { partitions: 2, proofEpochs: 8, shift: 20, near: 0, back: 214 },
	'a later proof is nearly done': { partitions: 2, proofEpochs: 8, shift: 40, near: SECTORS, back: 214 },
})) {
	test(`every sector of a returning holder is proven in time when ${what}`, () => {
		const miners = [
			{ miner: MINER, due: { 160: partitions }, near: 900 },
			{ miner: OTHER_MINER, due: { [160 + shift]: partitions }, near },
		];
		const world = new ProverWorld({ miners, far: (at) => (at < back ? null : 0), proofMs: proofEpochs * 30_000 });
		assert.deepEqual(world.missed(), []);
		assert.deepEqual(world.incompleteAtMargin(), []);
	});
}

test('an improvement cancels no proof that could not be repeated in time', () => {
	const miners = [
		{ miner: MINER, due: { 160: 1 }, near: 900 },
		{ miner: OTHER_MINER, due: { 162: 1 }, near: 0 },
	];
	const world = new ProverWorld({ miners, far: (at) => (at < 208 ? null : 0), proofMs: 540_000 });
	assert.deepEqual(world.missed(), []);
	assert.deepEqual(world.leftOut(), [100, 0]);
});

test('improvements leave time for partitions that had no sector until the holder returned', () => {
	const miners = [
		{ miner: MINER, due: { 160: 2 }, near: 900 },
		{ miner: OTHER_MINER, due: { 179: 2 }, near: 0 },
	];
	assert.deepEqual(missedIn({ miners, far: (at) => (at < 206 ? null : 0), proofMs: 390_000 }), []);
});

test('an improvement does not keep cancelling a proof in a slot that is faster than its node', () => {
	const miners = [
		{ miner: MINER, due: { 160: 1 }, near: 900 },
		{ miner: OTHER_MINER, due: { 191: 1 }, near: SECTORS },
	];
	const proofMs = 720_000;
	const world = new ProverWorld({ miners, far: (at) => (at < 211 ? null : 0), proofMs });
	const estimate = { proofType: 10, device: '', p50Ms: proofMs, p95Ms: proofMs, p99Ms: proofMs };
	world.give({ type: 'slot-time', slot: 'slot0', estimate });
	world.give({ type: 'measured', proofType: 10, sectors: SECTORS, ms: proofMs + 120_000 });
	assert.deepEqual(world.missed(), []);
	assert.equal(world.begun, 2, 'one proof each');
});

test('an improvement that would be late does not block one that is in time', () => {
	const miners = [
		{ miner: MINER, due: { 160: 1 }, near: SECTORS },
		{ miner: OTHER_MINER, due: { 165: 2 }, near: SECTORS },
	];
	const world = new ProverWorld({ miners, far: () => 0, refusesUntil: 200, proofMs: 600_000 });
	assert.deepEqual(world.missed(), []);
	assert.deepEqual(world.leftOut(), [100, 0, 0]);
});

test('of two jobs started together, the earlier close is proven first', () => {
	const miners = [
		{ miner: MINER, due: { 160: 1 }, near: 600 },
		{ miner: OTHER_MINER, due: { 162: 1 }, near: 600 },
	];
	assert.deepEqual(missedIn({ miners, far: () => 8_000, proofMs: 150_000 }), []);
});

test('a free slot is reserved for a job that cannot wait for a less urgent proof', () => {
	const miners = [
		{ miner: MINER, due: { 160: 3 }, near: 600 },
		{ miner: OTHER_MINER, due: { 184: 6 }, near: SECTORS },
	];
	assert.deepEqual(missedIn({ miners, far: () => 8_000, proofMs: 180_000 }), []);
});

test('a job waiting behind a reserved slot shortens the gather that it is reserved for', () => {
	const miners = [
		{ miner: MINER, due: { 160: 1 }, near: 600 },
		{ miner: OTHER_MINER, due: { 176: 2 }, near: SECTORS },
	];
	assert.deepEqual(missedIn({ miners, far: () => 8_000, proofMs: 600_000 }), []);
});

for (const seed of [2, 3, 18, 39]) {
	test(`a holder that is slow in some deadlines and away in others costs no partition: seed ${seed}`, () => {
		const random = Random.of(seed, 'far');
		const dueFrom = (first: number): MinerOptions['due'] =>
			Object.fromEntries([0, 60, 120, 180].map((later) => [first + later, random.between(1, 3)]));
		const miners = [
			{ miner: MINER, due: dueFrom(160), near: 600 },
			{ miner: OTHER_MINER, due: dueFrom(160 + random.between(1, 59)), near: 600 },
		];
		const paces = Array.from({ length: 6 }, () => random.pick([0, 0, 0, 2_000, 10_000, null]));
		const far = (at: number): number | null => paces[Math.floor((at - 160) / 60)] ?? null;
		assert.deepEqual(missedIn({ miners, far, proofMs: 180_000 }), []);
	});
}

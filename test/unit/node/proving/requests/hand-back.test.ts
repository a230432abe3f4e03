import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HandBack } from '../../../../../src/node/proving/requests/hand-back.ts';

const EPOCH_MS = 30_000;

/** One lease, in epochs after the first request. `pace` is the time of a whole proof, and Infinity without reports. */
function run(work: string, from: number, to: number, end: 'proved' | 'failed', more = {}) {
	return { work, from, to, end, pace: 12, phase: 'prove', ...more };
}

/** The epoch in which a deadline with the partitions a, b and c is handed back, or 'proved'. */
function outcomeOf(
	runs: readonly ReturnType<typeof run>[],
	{ lateUntil = 0, storageUntil = 0, offeredFrom = 0 } = {},
): number | 'proved' {
	let epoch = 0;
	const isProved = (work: string) => runs.some((one) => one.work === work && one.end === 'proved' && one.to <= epoch);
	const leaseOf = ({ work, from, pace, phase }) => ({
		work,
		phase,
		term: runs.filter((one) => one.work === work && one.from <= from).length,
		permille: Math.floor((1000 * (epoch - from)) / pace),
	});
	const record = () => ({
		leases: runs.filter(({ from, to }) => from <= epoch && epoch < to).map(leaseOf),
		ended: runs
			.filter(({ to, end }) => to <= epoch && end === 'failed')
			.map(({ work }) => ({ work, reason: 'failed' })),
	});
	const core = {
		longEpochMs: () => EPOCH_MS,
		members: () => [{ id: 'prover', isUp: true, record: record() }],
		hasResult: isProved,
		requestsEndMs: () => (epoch < lateUntil ? 80 * EPOCH_MS : 0),
		requestProgress: (work: string) => (work === 'unreadable' ? 'stalled' : null),
	};
	const offer = () => (epoch < offeredFrom ? { state: 'withdrawn' } : { state: 'offered', proofEpochs: 12 });
	const handBack = new HandBack({ core, offer }, {}, 0);
	for (; epoch < 80; epoch++) {
		const waiting = ['a', 'b', 'c'].filter((work) => !isProved(work));
		if (waiting.length === 0) return 'proved';
		if (handBack.check({ waiting, awaitsStorage: epoch < storageUntil, startedAt: 0 }, epoch * EPOCH_MS)) break;
	}
	return epoch;
}

function allFrom(start: number, epochs = 12, more = {}) {
	return ['a', 'b', 'c'].map((work, i) =>
		run(work, start + i * epochs, start + (i + 1) * epochs, 'proved', { pace: epochs, ...more }),
	);
}

function failures(work: string, count: number, epochs: number, more = {}) {
	return Array.from({ length: count }, (_, i) => run(work, i * epochs, (i + 1) * epochs, 'failed', more));
}

test('a mesh that does nothing keeps the deadline for four minutes', () => {
	assert.equal(outcomeOf(allFrom(7)), 'proved');
	assert.equal(outcomeOf(allFrom(9)), 8);
});

test('a late crash and two minutes of failures are retried', () => {
	assert.equal(outcomeOf([run('a', 0, 11, 'failed'), ...allFrom(15)]), 'proved');
	assert.equal(outcomeOf([...failures('a', 4, 1), ...allFrom(5)]), 'proved');
});

test('provers that keep failing lose the deadline, although each attempt advances', () => {
	assert.equal(outcomeOf(failures('a', 80, 1)), 11);
	assert.equal(outcomeOf(failures('a', 6, 12)), 26);
	assert.equal(outcomeOf(failures('other', 6, 12)), 26);
});

test('a failing slot does not take the deadline from a healthy one', () => {
	assert.equal(outcomeOf([...failures('other', 80, 1), ...allFrom(0)]), 'proved');
});

test('a queue, a slow gather and a wait for storage are no stall, but a loop of gathers is', () => {
	assert.equal(outcomeOf([run('x', 0, 12, 'proved'), run('y', 12, 24, 'proved'), ...allFrom(24)]), 'proved');
	assert.equal(outcomeOf([run('a', 0, 20, 'failed', { phase: 'gather' }), ...allFrom(20)]), 'proved');
	assert.equal(outcomeOf(allFrom(20), { storageUntil: 20 }), 'proved');
	assert.equal(outcomeOf(failures('a', 80, 1, { phase: 'gather' })), 10);
});

test('an engine without progress reports gets its usual time, but may not hang', () => {
	assert.equal(outcomeOf(allFrom(0, 20, { pace: Infinity })), 'proved');
	assert.equal(outcomeOf(allFrom(0, 80, { pace: Infinity })), 26);
});

test('a deadline goes back once the core has expected a miss for four minutes', () => {
	assert.equal(outcomeOf(allFrom(0), { lateUntil: 8 }), 'proved');
	assert.equal(outcomeOf(allFrom(0), { lateUntil: 9 }), 8);
});

test('proofs for other miners do not hide that no slot can prove for this one', () => {
	const others = Array.from({ length: 7 }, (_, i) => run(`other-${i}`, 12 * i, 12 * (i + 1), 'proved'));
	assert.equal(outcomeOf(others, { offeredFrom: Infinity }), 20);
	assert.equal(outcomeOf([...others, ...failures('a', 80, 1)], { offeredFrom: Infinity }), 22);
	// The only slot has hung once, and is offered again soon after its next proof.
	assert.equal(outcomeOf([...others.slice(0, 2), ...allFrom(24)], { offeredFrom: 13 }), 'proved');
});

test("another miner's wait for its storage is no progress", () => {
	assert.equal(outcomeOf([run('unreadable', 0, 80, 'failed', { phase: 'gather' })]), 8);
});

test("one crash in another miner's partition is forgotten when that partition is proven", () => {
	assert.equal(outcomeOf([run('other', 0, 2, 'failed'), run('other', 3, 15, 'proved'), ...allFrom(15)]), 'proved');
});

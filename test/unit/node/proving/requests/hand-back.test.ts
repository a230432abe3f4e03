import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HandBack } from '../../../../../src/node/proving/requests/hand-back.ts';
import { EVEN_CURVE, permilleAt, RECORDED_CURVES } from '../../../../support/progress-curves.ts';

const EPOCH_MS = 30_000;

/** One lease, in epochs after the first request. `pace` is the time of a whole proof, and Infinity without reports. */
function run(work: string, from: number, to: number, end: 'proved' | 'failed', more = {}) {
	return { work, from, to, end, pace: 12, phase: 'prove', ...more };
}

/** The epoch in which a deadline with the partitions a, b and c is handed back, or 'proved'. */
function outcomeOf(
	runs: readonly ReturnType<typeof run>[],
	{ storageUntil = 0, offeredFrom = 0, frozen = [] } = {},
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
		members: () => [{ id: 'prover', isUp: !frozen.includes(epoch - 1), record: record() }],
		hasResult: isProved,
		requestedDeadline: () => ({ proofs: [], closesInMs: null }),
		requestProgress: (work: string) => (work === 'unreadable' ? 'stalled' : null),
	};
	const offer = () => (epoch < offeredFrom ? { state: 'withdrawn' } : { state: 'offered', proofEpochs: 12 });
	const handBack = new HandBack(core, { offer, windowSlotsOf: () => [], shortfalls: new Map() });
	let hasFailed = false;
	const fail = () => (hasFailed = true);
	for (; epoch < 80; epoch++) {
		const waiting = ['a', 'b', 'c'].filter((work) => !isProved(work));
		if (waiting.length === 0) return 'proved';
		if (frozen.includes(epoch)) continue;
		handBack.update([], [{ waiting, awaitsStorage: epoch < storageUntil, startedAt: 0, fail }], epoch * EPOCH_MS);
		if (hasFailed) break;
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

test('after a freeze of its own, the node waits for the reports of the provers', () => {
	const frozen = Array.from({ length: 10 }, (_, i) => 3 + i);
	assert.equal(outcomeOf(allFrom(0), { frozen }), 'proved');
	assert.equal(outcomeOf(allFrom(20), { frozen }), 15);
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

/**
 * Plays a deadline from its challenge, in tenths of an epoch. Each prover has one slot that usually needs `usual` epochs.
 * `speed` gives its share of that speed at an epoch, or 'dead' or 'cut-off' while it is away. Lotus asks for three
 * partitions at a time, from epoch 1 on. Returns the epoch in which its calls fail, or 'proved'.
 *
 * The provers' reports follow `curve`. The node has watched one earlier proof of each, unless it `isNew`.
 */
function play({
	usual,
	partitions = 3,
	speed = [() => 1],
	curve = EVEN_CURVE,
	isNew = false,
	seesChain = true,
	after = () => undefined,
}) {
	let epoch = -5;
	const provers = speed.map((speedAt, id) => ({ id, speedAt, job: undefined }));
	let unproven = [0];
	const waiting = () => unproven.filter((work) => Math.floor(work / 3) === Math.floor(unproven[0] / 3));
	const deadline = { hasLanded: false };
	const core = {
		longEpochMs: () => EPOCH_MS,
		members: () =>
			provers.map(({ id, speedAt, job }) => {
				const lease = job && {
					work: job.work,
					// A restarted prover takes its lease up again with the same term.
					term: 1,
					phase: 'prove',
					permille: permilleAt(curve, job.done),
					workSeconds: 0,
				};
				return { id, isUp: typeof speedAt(epoch) === 'number', record: { leases: lease ? [lease] : [], ended: [] } };
			}),
		hasResult: (work) => !unproven.includes(work),
		currentRandomness: () => (seesChain && epoch >= 0 && !deadline.hasLanded ? 'r' : undefined),
		requestedDeadline: () => ({
			...deadline,
			closesInMs: seesChain ? (80 - epoch) * EPOCH_MS : null,
			proofs: unproven.map((id) => ({ items: [{ id }], isRequested: true, isLater: !waiting().includes(id) })),
		}),
	};
	const slot = { name: 'gpu', isWithdrawn: false, proofMs: () => usual * EPOCH_MS };
	const handBack = new HandBack(core, {
		offer: () => ({ state: 'offered', proofEpochs: usual }),
		windowSlotsOf: () => [slot],
	});
	let failedAt: number | undefined;
	const fail = () => (failedAt = Math.floor(epoch));
	for (let tenth = 0; !isNew && tenth < 10 * usual; tenth++) {
		for (const prover of provers) prover.job = { work: 0, done: tenth / 10 / usual };
		const batch = { miner: 1000, randomness: 'earlier', waiting: [0], startedAt: Infinity, fail: () => undefined };
		handBack.update([], [batch], (tenth / 10 - usual - 5) * EPOCH_MS);
	}
	unproven = Array.from({ length: partitions }, (_, i) => i);
	for (let tenth = -50; tenth < 800 && unproven.length > 0; epoch = ++tenth / 10) {
		const isAsking = epoch >= 1 && failedAt === undefined;
		for (const prover of provers) {
			const now = prover.speedAt(epoch);
			if (now === 'dead' || !isAsking) prover.job = undefined;
			if (prover.job) prover.job.done += (now === 'cut-off' ? 1 : now) / 10 / usual;
			if (typeof now !== 'number' || !isAsking) continue;
			if (prover.job?.done >= 0.9999) {
				unproven = unproven.filter((work) => work !== prover.job.work);
				prover.job = undefined;
			}
			const work = waiting().find((one) => !provers.some(({ job }) => job?.work === one));
			if (prover.job || work === undefined) continue;
			prover.job = { work, done: 0 };
		}
		const batch = { miner: 1000, randomness: 'r', waiting: waiting(), startedAt: EPOCH_MS, fail };
		handBack.update([1000], isAsking && unproven.length > 0 ? [batch] : [], epoch * EPOCH_MS);
		after(epoch, handBack.refusal(1000)?.state, deadline);
	}
	return failedAt ?? (unproven.length === 0 ? 'proved' : 'missed');
}

const during = (from, to, speed) => (epoch) => (from <= epoch && epoch < to ? speed : 1);

test('a deadline goes back only if it would miss the close, and not for the safety margin', () => {
	for (const seesChain of [true, false]) {
		assert.equal(play({ usual: 25.5, seesChain }), 'proved');
		assert.equal(play({ usual: 26.5, seesChain }), 1);
	}
});

test('proofs that are a little slower than usual keep the deadline as long as they would land', () => {
	assert.equal(play({ usual: 22, speed: [() => 22 / 25.5] }), 'proved');
	assert.equal(play({ usual: 22, speed: [() => 22 / 28] }), 11);
});

// biome-ignore format: one curve on each line
const CURVES = {
	...RECORDED_CURVES,
	'a slow start': [[0, 0], [0.5, 320], [1, 1000]],
	'a slow middle': [[0, 0], [0.2, 250], [0.8, 630], [1, 1000]],
	'a slow end': [[0, 0], [0.5, 900], [1, 1000]],
	'a long first synthesis': [[0, 0], [0.5, 0], [1, 1000]],
	'a card that waits for each synthesis': [[0, 0], [0.2, 0], [0.25, 250], [0.45, 250], [0.5, 500], [0.7, 500], [0.75, 750], [0.95, 750], [1, 1000]],
	'a wait for a lock': [[0, 0], [0.2, 300], [0.6, 300], [1, 1000]],
	'long steps': [[0, 0], [0.3, 0], [0.3, 50], [0.6, 50], [0.6, 100], [0.8, 100], [0.8, 900], [1, 900]],
};

for (const [name, curve] of Object.entries(CURVES)) {
	test(`proofs at their usual pace keep a deadline that just fits: ${name}`, () => {
		for (const isNew of [false, true]) {
			assert.equal(play({ usual: 25.5, curve, isNew }), 'proved');
			assert.equal(play({ usual: 38, partitions: 2, curve, isNew }), 'proved');
			assert.equal(play({ usual: 22, speed: [() => 22 / 24], curve, isNew }), 'proved');
		}
	});
}

for (const [name, curve] of Object.entries(RECORDED_CURVES)) {
	test(`a slower proof goes back in time for a fast Lotus: ${name}`, () => {
		const epoch = play({ usual: 22, speed: [during(46, 80, 1 / 2)], curve });
		assert.ok(epoch > 46 && epoch <= 53, `at ${epoch}`);
	});
}

test('after one watched proof, a part may be much slower than any of a real prover', () => {
	// biome-ignore format: one curve on each line
	const curves = [
		[[0, 0], [0.5, 100], [1, 1000]],
		[[0, 0], [0.2, 450], [0.8, 550], [1, 1000]],
	];
	for (const curve of curves) {
		assert.equal(play({ usual: 25.5, curve }), 'proved');
		assert.equal(play({ usual: 38, partitions: 2, curve }), 'proved');
		assert.equal(play({ usual: 22, speed: [() => 22 / 24], curve }), 'proved');
	}
});

test('the first proof that a node watches counts as slow at about half the usual pace, or after its usual time', () => {
	const slowed = { usual: 10, speed: [during(1, 80, 1 / 4)] };
	assert.deepEqual([play(slowed), play({ ...slowed, isNew: true })], [11, 11]);
	const long = { usual: 22, speed: [() => 1 / 2] };
	assert.deepEqual([play(long), play({ ...long, isNew: true })], [6, 6]);
	assert.equal(play({ usual: 22, speed: [() => 1 / 1.7], isNew: true }), 24);
	for (const curve of Object.values(RECORDED_CURVES)) assert.ok(play({ ...long, curve, isNew: true }) <= 11);
});

test('a later batch starts only when the open one has ended', () => {
	const speed = [() => 1, () => 1];
	assert.equal(play({ usual: 19, partitions: 6, speed }), 'proved');
	assert.equal(play({ usual: 22, partitions: 6, speed }), 1);
});

test('a second prover that is needed may stay away for four minutes', () => {
	const withAbsence = (epochs) => play({ usual: 14, partitions: 6, speed: [() => 1, during(-3, epochs - 3, 'dead')] });
	assert.equal(withAbsence(7), 'proved');
	assert.equal(withAbsence(10), 5);
});

test("an absent prover's proof may have gone on, so the deadline goes back when it returns without it", () => {
	assert.equal(play({ usual: 22, speed: [during(42, 46, 'cut-off')] }), 'proved');
	assert.equal(play({ usual: 22, speed: [during(44, 46, 'dead')] }), 46);
});

test('a running proof that will miss the close goes back within three minutes, but a pause is no pace', () => {
	assert.equal(play({ usual: 22, speed: [during(46, 80, 1 / 5)] }), 50);
	assert.equal(play({ usual: 22, speed: [during(46, 50, 0)] }), 'proved');
});

test('a slow spell counts for the later proofs only after four minutes', () => {
	assert.equal(play({ usual: 10, speed: [during(1, 9, 1 / 4)] }), 'proved');
	assert.equal(play({ usual: 10, speed: [during(1, 80, 1 / 4)] }), 11);
});

test('the worker leaves before Lotus starts, and stays away from a deadline that went back until it lands or closes', () => {
	const awayEpochs = (setup, landsAt = Infinity) => {
		const epochs = [];
		let last: string | undefined;
		const after = (epoch, refusal, deadline) => {
			if (refusal) epochs.push(Math.floor(epoch));
			last = refusal ?? last;
			deadline.hasLanded = epoch >= landsAt;
		};
		play({ ...setup, after });
		return [epochs[0], epochs.at(-1), last];
	};
	assert.deepEqual(awayEpochs({ usual: 30 }), [0, 78, 'overloaded']);
	// Once its slow proof is cancelled, the slot looks fast enough again. Only `withdrawn` raises an alarm.
	const slowed = { usual: 10, speed: [during(1, 80, 1 / 4)] };
	assert.deepEqual(awayEpochs(slowed, 40), [11, 40, 'withdrawn']);
	assert.deepEqual(awayEpochs({ ...slowed, seesChain: false }), [11, 78, 'withdrawn']);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { longEpochMs } from '../../../../../src/core/runtime/index.ts';
import { currentHold } from '../../../../../src/core/submission/schedule/holds.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { DUE_CHALLENGE, idleRecord, MINER } from '../../../../support/core.ts';
import {
	dueOf,
	messageOf,
	NOW,
	of,
	paramsOf,
	SubmitBench,
	signedOnce,
	workOf,
} from '../../../../support/submit-bench.ts';

const { challenge, close } = DUE_CHALLENGE;
const shadow = { mode: { mode: 'shadow' } };
const standby = (pending) => ({
	mode: { mode: 'standby', beforeCloseEpochs: 15 },
	pendingPosts: pending && Bitfield.of(pending),
});

function see(bench, epoch, change) {
	const view = { ...bench.state.chain.views.get(MINER), epoch, ...change };
	return [...bench.give({ type: 'chain-view', view }), ...bench.give({ type: 'head', epoch })];
}

/** Returns a function that shows a view to a submitter with proofs, and lists the partitions that it prepares. */
function submitter(proven = [0, 1]) {
	const bench = new SubmitBench();
	for (const partition of proven) bench.prove(partition);
	return (epoch, change) => of(see(bench, epoch, change), 'prepare').map(({ work }) => work.partition);
}

test('shadow mode sends nothing even at the close, and active mode sends at once', () => {
	const prepared = submitter();
	for (let epoch = NOW; epoch <= close - 2; epoch++) assert.deepEqual(prepared(epoch, shadow), []);
	assert.deepEqual(prepared(close - 2, { mode: { mode: 'active' } }), [0]);
});

test('shadow mode neither pushes nor replaces a message that was signed before', () => {
	const { bench, submission } = signedOnce();
	bench.give({ type: 'pushed', cid: submission.cid, code: null });
	const sends = (effects) => effects.some(({ type }) => type === 'push' || type === 'sign');
	assert.equal(sends(see(bench, NOW + 10, shadow)), false);
	assert.equal(sends(see(bench, NOW + 10, { mode: { mode: 'active' } })), true);
});

test("a proof whose nonce the other system took does not replace a borrowed sender's message", () => {
	const { bench, submission } = signedOnce();
	bench.give({ type: 'pushed', cid: submission.cid, code: 'chain-outbid' });
	const sealing = { ...messageOf(bench, paramsOf(1), { to: bench.sender }), call: null };
	const sender = { ...bench.state.chain.views.get(MINER).sender, pool: [sealing] };
	const sends = (mode) =>
		see(bench, close - 5, { sender, mode }).some(({ type }) => type === 'push' || type === 'sign');
	assert.equal(sends({ mode: 'active', borrowed: bench.sender }), false);
	assert.equal(sends({ mode: 'active' }), true);
});

test("a proof does not take the nonce of a borrowed sender's message that this mpool lacks", () => {
	const takesIt = (isBorrowed: boolean): boolean => {
		const bench = new SubmitBench();
		bench.prove(0);
		const { submission } = bench.sign(of(bench.see(NOW), 'prepare')[0]);
		bench.give({ type: 'pushed', cid: submission.cid, code: null });
		const nonce = submission.signed.message.nonce - 1;
		const sender = { ...bench.state.chain.views.get(MINER).sender, nonce, pool: [submission] };
		const mode = { mode: 'active', ...(isBorrowed && { borrowed: bench.sender }) };
		const effects = [close - 8, close - 3].flatMap((epoch) => see(bench, epoch, { sender, mode }));
		return of(effects, 'sign').some((effect) => effect.nonce === nonce);
	};
	assert.deepEqual([takesIt(true), takesIt(false)], [false, true]);
});

test("a borrowed sender's submitter starts no message just before the epoch of another", () => {
	/** Whether a proof that arrives `share` of an epoch after the view is prepared, in each of two successive epochs. */
	const starts = (share: number, { isAlone = false, viewShare = 0 } = {}): number =>
		[NOW, NOW + 1].filter((epoch) => {
			const bench = new SubmitBench();
			const wait = (part: number) => {
				for (const end = bench.now + part * longEpochMs(bench.state.clock); bench.now < end; bench.second())
					bench.receive('other', { kind: 'rec', body: idleRecord({ chain: !isAlone }) }, epoch);
			};
			const mode = { mode: 'active', borrowed: bench.sender };
			const view = { ...bench.state.chain.views.get(MINER), epoch, mode };
			bench.give({ type: 'head', epoch });
			wait(viewShare);
			bench.give({ type: 'chain-view', view });
			wait(share);
			// A further block of the same epoch does not extend the time.
			bench.give({ type: 'chain-view', view });
			return of(bench.prove(0), 'prepare').length > 0;
		}).length;
	assert.equal(starts(0.5), 1);
	assert.equal(starts(0.9), 0);
	assert.equal(starts(0.9, { isAlone: true }), 2);
	assert.equal(starts(0.05, { viewShare: 0.9 }), 1, 'a slow full node does not cost the turn');
});

test('standby mode starts at its epoch, and leaves pending partitions alone', () => {
	const prepared = submitter();
	assert.deepEqual(prepared(close - 16, standby([])), []);
	assert.deepEqual(prepared(close - 15, standby([0, 1])), []);
	assert.deepEqual(prepared(close - 15, standby([0])), [1]);
});

test('standby mode with an unreadable mpool sends only near the close', () => {
	const prepared = submitter();
	assert.deepEqual(prepared(close - limits.hurryEpochs - 1, standby()), []);
	assert.deepEqual(prepared(close - limits.hurryEpochs, standby()), [0]);
});

test('a node that does not know the mode neither signs nor pushes, even at the close', () => {
	const unknown = { mode: { mode: 'unknown' } };
	const prepared = submitter();
	for (let epoch = NOW; epoch <= close - 2; epoch++) assert.deepEqual(prepared(epoch, unknown), []);
	const { bench, submission } = signedOnce();
	bench.give({ type: 'pushed', cid: submission.cid, code: null });
	assert.deepEqual(of(see(bench, NOW + 10, unknown), 'push'), []);
});

test('standby mode overtakes a stuck message while there is time to land', () => {
	const prepared = submitter();
	assert.deepEqual(prepared(close - limits.hurryEpochs - 1, standby([0, 1])), []);
	assert.deepEqual(prepared(close - limits.hurryEpochs, standby([0, 1])), [0]);
});

test('standby mode spares a stuck message with a partition that it cannot send, until the last chance', () => {
	const prepared = submitter([0]);
	assert.deepEqual(prepared(close - limits.lastEpochs - 1, standby([0, 1])), []);
	assert.deepEqual(prepared(close - limits.lastEpochs, standby([0, 1])), [0]);
});

const software = (partitionsPerMessage: number, more = {}) => ({
	...standby([]),
	software: { partitionsPerMessage, unreadable: Bitfield.empty, ...more },
});

test('a missing proof delays its neighbour only beside software that sends batches', () => {
	assert.deepEqual(submitter([0])(close - 15, software(1)), [0]);
	const prepared = submitter([0]);
	assert.deepEqual(prepared(close - limits.lastEpochs - 1, software(3)), []);
	assert.deepEqual(prepared(close - limits.lastEpochs, software(3)), [0]);
});

test('a dead program shortens the wait for its batch, unless its message is in the mpool', () => {
	const dead = (pending) => ({ ...standby(pending), software: { ...software(3).software, isDown: true } });
	const prepared = submitter([0]);
	assert.deepEqual(prepared(close - limits.marginEpochs - 1, dead([])), []);
	assert.deepEqual(prepared(close - limits.marginEpochs, dead([0, 1])), []);
	assert.deepEqual(prepared(close - limits.marginEpochs, dead([])), [0]);
});

test('standby mode waits only for software that was sound before the challenge', () => {
	assert.deepEqual(submitter()(NOW, software(3, { soundSince: challenge - 1 })), []);
	assert.deepEqual(submitter()(NOW, software(3, { soundSince: challenge })), [0]);
});

test('after a gap in our own probes, only a whole batch goes first', () => {
	const unwatched = software(3, { watchedSince: challenge, comingProofs: [{ work: workOf(1).id, mostSkips: 0 }] });
	assert.deepEqual([submitter([0])(NOW, unwatched), submitter([0, 1])(NOW, unwatched)], [[], [0]]);
});

test('a change-over and a rescue wait for the whole batch, and a finished take-over does not', () => {
	const active = (oldWindowPost, more = {}) => ({ ...software(3), oldWindowPost, mode: { mode: 'active', ...more } });
	for (const view of [active('may-send'), active('may-send', { rescuedFrom: 'shadow' })])
		assert.deepEqual([submitter([0])(NOW, view), submitter([0, 1])(NOW, view)], [[], [0]]);
	for (const view of [active('off'), active('unrecorded')]) assert.deepEqual(submitter([0])(NOW, view), [0]);
});

test('only a rescue overtakes a message in the mpool at once', () => {
	const pending = (more) => ({ ...standby([0, 1]), oldWindowPost: 'may-send', mode: { mode: 'active', ...more } });
	assert.deepEqual([submitter()(NOW, pending({})), submitter()(NOW, pending({ rescuedFrom: 'shadow' }))], [[], [0]]);
});

test('an unproven neighbour holds a proof back, unless the mesh will prove it in time and can read it', () => {
	const { id } = workOf(1);
	const prepared = (...skips) =>
		submitter([0])(
			NOW,
			software(3, { soundSince: NOW, comingProofs: skips.map((mostSkips) => ({ work: id, mostSkips })) }),
		);
	assert.deepEqual([prepared(), prepared(1), prepared(0)], [[], [], [0]]);
});

test('beside software without a fault, a proof that is still to come keeps its batch waiting', () => {
	const { id } = workOf(1);
	const coming = software(3, { comingProofs: [{ work: id, mostSkips: 0 }] });
	const early = { ...coming, mode: { mode: 'standby', beforeCloseEpochs: 59 } };
	assert.deepEqual(submitter([0, 1])(NOW, early), [0]);
	const prepared = submitter([0]);
	assert.deepEqual(prepared(close - limits.lastEpochs - 1, early), []);
	assert.deepEqual(prepared(close - limits.lastEpochs, early), [0]);
});

// The base fee is 100 attoFIL, and the deadline has two partitions.
const PROOF_COST = 100n * BigInt(limits.postGas);
for (const [what, chain, expected] of [
	['applies with ample funds', { recovering: Bitfield.of([1]), budget: { maxFee: 1_000n * PROOF_COST } }, 1],
	[
		'does not apply if recoveries may be skipped',
		{ recovering: Bitfield.of([1]), budget: { maxFee: 2n * PROOF_COST } },
		0,
	],
	['does not apply if the funds may run out', { budget: { actor: { nonce: 0, balance: (3n * PROOF_COST) / 2n } } }, 0],
] as const) {
	test(`a time before the default ${what}`, () => {
		const bench = new SubmitBench();
		bench.see(NOW, chain);
		see(bench, NOW, { ...software(3), mode: { mode: 'standby', beforeCloseEpochs: 59 } });
		assert.equal(of([...bench.prove(0), ...bench.prove(1)], 'prepare').length, expected);
	});
}

test('after a message that voids a batch, the rest of it does not wait for sound software', () => {
	const prepared = (batchSize: number): number => {
		const bench = new SubmitBench();
		bench.prove(0);
		bench.sign(of(bench.see(NOW), 'prepare')[0]);
		const effects = [...see(bench, NOW, software(batchSize)), ...bench.prove(1), ...see(bench, NOW + 1, {})];
		return of(effects, 'prepare').length;
	};
	assert.deepEqual([prepared(3), prepared(1)], [1, 0]);
});

test('a proof that may lack many healthy sectors does not go first', () => {
	const view = software(1, { soundSince: Infinity });
	assert.deepEqual(submitter([0])(NOW, view), [0]);
	const bench = new SubmitBench();
	bench.prove(0, Bitfield.of([1]));
	assert.deepEqual(of(see(bench, close - limits.lastEpochs - 1, view), 'prepare'), []);
});

/** The epochs before the close at which a partition is first prepared. The first one skips so many of its 200 sectors. */
function firstStart(skips: number, change, proven = [0, 1], prepare?): number | undefined {
	const bench = new SubmitBench();
	for (const partition of proven) bench.prove(partition, Bitfield.of(partition === 0 ? [1, 2, 3].slice(0, skips) : []));
	for (const partition of bench.state.partitions.values()) partition.item = { ...partition.item, sectorCount: 200 };
	prepare?.(bench);
	for (let epoch = NOW; epoch < close; epoch++)
		if (of(see(bench, epoch, change), 'prepare').length > 0) return close - epoch;
}

test('a batch that lacks a few sectors waits until the safety margin, and one that lacks more goes last', () => {
	const starts = [0, 2, 3].map((skips) => firstStart(skips, software(3)));
	assert.deepEqual(starts, [15, limits.marginEpochs, limits.lastEpochs]);
});

test('a few sectors wait longer only for software that has been so late within the last day', () => {
	const starts = [40, 12, 11, 1].map((marginEpochs) => firstStart(2, software(3, { marginEpochs })));
	assert.deepEqual(starts, [8, 8, 7, limits.lastEpochs]);
});

test('a few sectors do not wait if the software is down or has lost them too, or in a change-over', () => {
	const changeOver = { ...software(3), oldWindowPost: 'may-send', mode: { mode: 'active' } };
	const views = [software(3, { isDown: true }), software(3, { unreadable: Bitfield.of([1, 2]) }), changeOver];
	assert.deepEqual(
		views.map((view) => firstStart(2, view)),
		[15, 15, limits.standbyEpochs],
	);
});

function object(bench: SubmitBench): void {
	const objections = [{ work: workOf(0).id, sector: 1, holder: bench.id('p') }];
	bench.receive('p', { kind: 'rec', body: idleRecord({ objections }) }, NOW);
}

test('a proof whose skips can be read again still goes first if the software would lose other sectors of the batch', () => {
	const startWithout = (sector: number, proven: number[]) =>
		firstStart(2, software(proven.length, { soundSince: Infinity, unreadable: Bitfield.of([sector]) }), proven, object);
	// The bench gives each partition the sectors 1 to 4. So only the neighbour's proof has sector 2, and none has 5.
	assert.deepEqual([startWithout(3, [0]), startWithout(2, [0, 1])], [close - NOW, close - NOW]);
	assert.deepEqual([startWithout(2, [0]), startWithout(5, [0, 1])], [limits.marginEpochs, limits.marginEpochs]);
});

test('after a fault, a proof with a few skips goes first unless they can be read again', () => {
	const faulty = software(3, { soundSince: Infinity });
	assert.deepEqual([firstStart(2, faulty), firstStart(2, faulty, [0, 1], object)], [close - NOW, limits.marginEpochs]);
});

test("an active miner's batch waits beyond the safety margin only for software that has landed within the last day", () => {
	const start = (more) =>
		firstStart(0, { ...software(3, more), oldWindowPost: 'may-send', mode: { mode: 'active' } }, [0]);
	assert.deepEqual([start({}), start({ marginEpochs: 50 })], [limits.marginEpochs, limits.lastEpochs]);
});

test('the last turn leaves each message the time that the full node needs for it', () => {
	const starts = [100, 2_500, 5_000, 60_000].map((answerMs) => firstStart(3, { ...software(3), answerMs }));
	assert.deepEqual(starts, [3, 4, 5, 7]);
});

test("an active miner's hold ends early if its messages need longer than the hold leaves", () => {
	const start = (answerMs: number): number => {
		const bench = new SubmitBench();
		const view = bench.state.chain.views.get(MINER);
		const due = Array.from({ length: 8 }, (_, partition) => dueOf(partition));
		const change = { answerMs, challenges: [{ ...view.challenges[0], due }] };
		see(bench, NOW, change);
		for (const { partition } of due) bench.prove(partition, Bitfield.of([1]));
		const { state } = bench;
		return close - currentHold(state, state.chain.views.get(MINER), state.partitions.get(workOf(0).id)).until;
	};
	assert.deepEqual([start(100), start(10_000)], [limits.skipHoldEpochs, limits.lastEpochs + 16]);
});

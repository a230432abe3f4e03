/** Nonce allocation, nonce gaps and replace-by-fee. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Submission } from '../../../../../src/codec/mesh/submission.ts';
import { shortHash } from '../../../../../src/codec/mesh/work-id.ts';
import type { Effect, EffectOf, PoolMessage } from '../../../../../src/core/api.ts';
import { leastPremiumAt } from '../../../../../src/core/submission/fees/fee-policy.ts';
import { buildRecord } from '../../../../../src/core/sync/heartbeat.ts';
import type { Message } from '../../../../../src/domain/chain/message.ts';
import { attoFil, deadlineIndex } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { DUE_CHALLENGE as challenge, idleRecord } from '../../../../support/core.ts';
import { Market, PLAIN_GAS } from '../../../../support/market.ts';
import {
	messageOf,
	NOW,
	of,
	paramsOf,
	preparedFor,
	SubmitBench,
	signedOnce,
	workOf,
} from '../../../../support/submit-bench.ts';
import { firstOf, receiveMessage, verifyAll } from '../../events.ts';

test('the next nonce waits until a peer or the mpool has the last message, or an epoch has passed', () => {
	const waits = signedOnce();
	assert.deepEqual(of(waits.effects, 'prepare'), []);
	assert.deepEqual(
		of(waits.bench.give({ type: 'pushed', cid: waits.submission.cid, code: 'no-answer' }), 'prepare'),
		[],
	);
	assert.deepEqual(of([...waits.bench.tell([]), ...waits.bench.give({ type: 'tick' })], 'prepare'), []);

	const stored = signedOnce();
	const told = [...stored.bench.tell([stored.submission]), ...stored.bench.give({ type: 'tick' })];
	const [prepare] = of(told, 'prepare');
	assert.ok(prepare?.work.id === workOf(1).id);
	assert.equal(stored.bench.sign(prepare).submission.signed.message.nonce, 1);

	const pushed = signedOnce();
	assert.equal(of(pushed.bench.give({ type: 'pushed', cid: pushed.submission.cid, code: null }), 'prepare').length, 1);

	const seen = signedOnce();
	assert.equal(of(seen.bench.see(NOW, { pool: [seen.submission] }), 'prepare').length, 1);

	const old = signedOnce();
	assert.equal(of(old.bench.see(NOW + 1), 'prepare').length, 1);
});

test('the next nonce waits until every submitter on turn has stored the last message', () => {
	const bench = new SubmitBench();
	bench.receiveEpoch(0, NOW);
	bench.prove(0);
	bench.prove(1);
	const prepare = firstOf(bench.see(NOW), 'prepare');
	bench.see(NOW + limits.turnEpochs);
	const { submission } = bench.sign(prepare);
	assert.deepEqual(of([...bench.tell([submission]), ...bench.give({ type: 'tick' })], 'prepare'), []);
	const stores = (submissions: readonly string[]): readonly EffectOf<'prepare'>[] => {
		const body = idleRecord({ chain: true, submissions });
		return of([...bench.receive('other', { kind: 'rec', body }, NOW), ...bench.second()], 'prepare');
	};
	const last = shortHash(submission.bytes);
	assert.deepEqual(stores([last, 'ab'.repeat(8)]), [], 'its own message is still on the way here');
	assert.equal(stores([last]).length, 1);
});

test('the record omits messages that peers can no longer pull', () => {
	const { bench } = signedOnce();
	assert.equal(buildRecord(bench.state).submissions.length, 1);
	bench.see(challenge.close + limits.announcementGraceEpochs + 1);
	assert.deepEqual(buildRecord(bench.state).submissions, []);
});

test('the next nonce does not wait in the last epochs or without connections', () => {
	assert.equal(of(signedOnce({ connected: false }).effects, 'prepare').length, 1);
	const begunAt = (at: number): number => {
		const bench = new SubmitBench();
		bench.prove(0);
		bench.prove(1);
		const prepare = firstOf(bench.see(at), 'prepare');
		const { effects } = bench.sign(prepare);
		return of([...effects, ...bench.give({ type: 'tick' })], 'prepare').length;
	};
	const last = challenge.close - limits.lastEpochs;
	assert.equal(begunAt(last), 1);
	assert.equal(begunAt(last - 1), 1, 'there is no epoch left that it could wait');
	assert.equal(begunAt(last - 2), 0, 'several may have their turn by then');
});

test('a gap is left for an upcoming message, or else filled by signing a blocked proof again', () => {
	for (const proven of [true, false]) {
		const bench = new SubmitBench();
		const behind = heardAt(bench, 1);
		const signs: EffectOf<'sign'>[] = [];
		for (let at = challenge.open + 1; at <= NOW; at++) {
			const effects = [...bench.see(at, { pool: [behind] }), ...bench.second()];
			if (proven && at === challenge.open + 1) effects.push(...bench.prove(0));
			for (const prepare of of(effects, 'prepare')) effects.push(...bench.give(preparedFor(prepare)));
			signs.push(...of(effects, 'sign'));
		}
		assert.deepEqual(
			signs.map(({ call: { params }, nonce }) => [params.partition, nonce]),
			[[proven ? 0 : 1, 0]],
		);
	}
});

test('a stuck external message is replaced near the close, and not before', () => {
	const bench = new SubmitBench();
	bench.prove(0);
	const foreign = { ...messageOf(bench, paramsOf(1), { to: bench.sender, gasPremium: attoFil(400n) }), call: null };
	const prepare = firstOf(bench.see(NOW, { pool: [foreign] }), 'prepare');
	const { submission } = bench.sign(prepare);
	assert.equal(submission.signed.message.nonce, 1);
	const hurry = challenge.close - limits.hurryEpochs;
	for (let at = NOW + 1; at < hurry; at++) {
		assert.deepEqual(of([...bench.see(at, { pool: [foreign, submission] }), ...bench.second()], 'sign'), []);
	}
	const [sign] = of(bench.see(hurry, { pool: [foreign, submission] }), 'sign');
	assert.deepEqual([sign?.call.params.partition, sign?.nonce], [0, 0]);
	assert.ok((sign?.gas.premium ?? 0n) > 500n, 'the pool takes it instead');
});

test('a mesh message under validation keeps its nonce, even near the close', () => {
	const bench = new SubmitBench();
	bench.prove(1);
	const unjudged = messageOf(bench, paramsOf(0, { proof: new Uint8Array(192).fill(99) }));
	const prepare = firstOf(bench.see(NOW, { pool: [unjudged] }), 'prepare');
	const { submission } = bench.sign(prepare);
	for (let at = NOW + 1; at < challenge.close; at++) {
		assert.deepEqual(of([...bench.see(at, { pool: [unjudged, submission] }), ...bench.second()], 'sign'), []);
	}
});

test('a replacement that the wallet refuses is retried after two epochs', () => {
	const bench = new SubmitBench();
	bench.prove(0);
	const prepare = firstOf(bench.see(NOW), 'prepare');
	const { submission } = bench.sign(prepare);
	bench.give({ type: 'pushed', cid: submission.cid, code: null });
	const { message } = submission.signed;
	const stuck = NOW + limits.stuckEpochs;
	const dear = (at: number) => bench.see(at, { baseFee: message.gasFeeCap });
	const [replacement] = of([...dear(stuck), ...bench.second()], 'sign');
	assert.equal(replacement?.nonce, message.nonce);
	bench.give({ type: 'sign-failed', work: submission.work, nonce: message.nonce, code: 'wallet-fee-cap' });
	assert.deepEqual(of([...bench.second(), ...dear(stuck + 1), ...bench.second()], 'sign'), []);
	assert.equal(of([...dear(stuck + 2), ...bench.second()], 'sign')[0]?.nonce, message.nonce);
});

/** Answers every sign and push effect in this epoch, and returns the signed nonces. */
function signedIn(bench: SubmitBench, seen: readonly Effect[]): readonly Submission[] {
	const signed: Submission[] = [];
	const effects = [...seen, ...bench.second()];
	for (let i = 0; i < 30; i++) {
		const next: Effect[] = [];
		for (const prepare of of(effects, 'prepare')) next.push(...bench.give(preparedFor(prepare)));
		for (const { cid } of of(effects, 'push')) next.push(...bench.give({ type: 'pushed', cid, code: null }));
		for (const { call, nonce, gas } of of(effects, 'sign')) {
			const change = { nonce, gasFeeCap: gas.feeCap, gasPremium: gas.premium };
			const submission = messageOf(bench, call.params, change);
			signed.push(submission);
			next.push(...bench.give({ type: 'signed', submission }));
		}
		effects.splice(0, effects.length, ...next, ...bench.second());
	}
	return signed;
}

/** Delivers a peer's valid message for the second partition. */
function heardAt(bench: SubmitBench, nonce: number, change: Partial<Message> = {}): Submission {
	const submission = messageOf(bench, paramsOf(1), { nonce, ...change });
	verifyAll(bench, [...receiveMessage(bench, submission, challenge.open), ...bench.second()]);
	return submission;
}

test('when fees rise, both messages of a partition are replaced once and block no others', () => {
	const bench = new SubmitBench();
	const pool = [0, 1].map((nonce) => heardAt(bench, nonce));
	bench.prove(0);
	const nonces: number[] = [];
	for (let at = NOW; at < NOW + 14; at++) {
		const seen = bench.see(at, { pool, baseFee: attoFil(5_000n) });
		nonces.push(...signedIn(bench, seen).map(({ signed }) => signed.message.nonce));
	}
	const isOfPool = (nonce: number): boolean => nonce < pool.length;
	assert.deepEqual(
		nonces.filter(isOfPool).sort((a, b) => a - b),
		[0, 1],
	);
	assert.ok(
		nonces.some((nonce) => !isOfPool(nonce)),
		'the other item has its message',
	);
});

test('a message with a sufficient fee cap is not replaced', () => {
	const { bench, submission } = signedOnce();
	const { gasFeeCap, gasPremium } = submission.signed.message;
	for (const [baseFee, anew] of [
		[((gasFeeCap - gasPremium) * 4n) / 5n, 0],
		[((gasFeeCap - gasPremium) * 4n) / 5n + 1n, 1],
	] as const) {
		const seen = bench.see(NOW + limits.stuckEpochs, { posted: [1], baseFee: attoFil(baseFee) });
		assert.equal(signedIn(bench, seen).length, anew, `base fee ${baseFee}`);
	}
});

test('a message stuck in the mpool has its premium doubled repeatedly', () => {
	const { bench, submission } = signedOnce();
	const premiums = [submission.signed.message.gasPremium as bigint];
	let pool = [submission];
	for (let at = NOW + 1; at <= NOW + 2 * limits.stuckEpochs; at++) {
		const anew = signedIn(bench, bench.see(at, { pool, posted: [1] }));
		if (anew.length > 0) pool = [...anew];
		premiums.push(...anew.map(({ signed }) => signed.message.gasPremium as bigint));
	}
	assert.deepEqual(premiums, [100n, 200n, 400n]);
});

test("a peer's message above the local fee limit is never replaced by a cheaper one", () => {
	const bench = new SubmitBench();
	bench.see(NOW);
	const theirs = heardAt(bench, 0, { gasFeeCap: attoFil(10_000n) });
	for (let at = NOW + 1; at < challenge.close; at++) {
		const seen = bench.see(at, { pool: [theirs], baseFee: attoFil(1_000n), budget: { maxFee: 1_900_000n } });
		assert.deepEqual(of([...seen, ...bench.second()], 'sign'), []);
	}
});

for (const [what, failed] of [
	[
		'prepared',
		(bench: SubmitBench, { work: { id } }: EffectOf<'prepare'>) =>
			bench.give({ type: 'prepare-failed', work: id, code: 'chain-timeout', refused: false, detail: '' }),
	],
	[
		'pushed',
		(bench: SubmitBench, _prepare: EffectOf<'prepare'>, submission: Submission | undefined) =>
			submission !== undefined && bench.give({ type: 'pushed', cid: submission.cid, code: 'chain-timeout' }),
	],
] as const) {
	test(`a message that could not be ${what} is retried at the next local head, whatever epoch peers report`, () => {
		const bench = new SubmitBench();
		bench.prove(0);
		const prepare = firstOf(bench.see(NOW), 'prepare');
		const submission = what === 'pushed' ? bench.sign(prepare).submission : undefined;
		for (let ms = 0; ms <= limits.rankMs; ms += 1_000) bench.second();
		bench.receiveEpoch(0, challenge.close + 50);
		failed(bench, prepare, submission);
		const next = [...bench.see(NOW + 4), ...bench.second()];
		assert.ok(next.some(({ type }) => type === (what === 'pushed' ? 'push' : 'prepare')));
	});
}

test('an unknown message for a closed deadline is replaced with a higher premium', () => {
	const bench = new SubmitBench();
	bench.prove(0);
	const old = messageOf(bench, paramsOf(0, { deadline: deadlineIndex(2) }), { gasPremium: attoFil(1_000n) });
	const pool = [{ ...old, call: old.call }] as readonly PoolMessage[];
	const prepare = firstOf(bench.see(NOW, { pool }), 'prepare');
	const [sign] = of(bench.give(preparedFor(prepare)), 'sign');
	assert.equal(sign?.nonce, 0);
	assert.ok((sign?.gas.premium ?? 0n) >= 1_250n, 'else no pool takes it');
});

test('two adjacent gaps are filled with one message each', () => {
	const market = new Market();
	const foreign = [0, 1].map((nonce): PoolMessage => {
		const { signed, cid, bytes } = messageOf(market.bench, paramsOf(0), { nonce });
		return { signed, cid, bytes, call: null };
	});
	market.pool = foreign;
	market.epoch(NOW, { premium: 1_000n });
	market.epoch(NOW + 1, { premium: 1_000n });
	assert.equal(market.pool.length, 4);
	market.pool = market.pool.filter((message) => !foreign.includes(message));
	for (let at = NOW + 2; at < challenge.close && market.posted.length < 2; at++) market.epoch(at);
	assert.deepEqual(market.posted.slice(0, 2), [0, 1], 'what is at the later nonces lands in vain');
});

test('a message at the fee limit gets a higher premium once the base fee falls', () => {
	const market = new Market();
	const maxFee = 100_000n * BigInt(PLAIN_GAS);
	market.epoch(NOW, { maxFee });
	for (let at = NOW + 1; at < NOW + 15; at++) market.epoch(at, { baseFee: 1_000_000n, maxFee });
	for (let at = NOW + 15; at < challenge.close; at++) market.epoch(at, { premium: 2_000n, maxFee });
	assert.deepEqual(market.posted, [0, 1]);
});

test('premiums do not rise while the queue is moving', () => {
	const market = new Market();
	market.epoch(NOW);
	market.epoch(NOW + 1, { premium: 1_000n });
	const waiting = market.pool;
	assert.equal(waiting.length, 2);
	const until = NOW + limits.stuckEpochs - 1;
	for (let at = NOW + 2; at < until; at++) market.epoch(at, { premium: 1_000n });
	market.pool = waiting.slice(0, 1);
	market.epoch(until);
	market.pool = waiting.slice(1);
	for (let at = until + 1; at < until + limits.stuckEpochs; at++) market.epoch(at, { premium: 1_000n });
	assert.deepEqual(market.pool, waiting.slice(1), 'it is not signed anew');
	market.epoch(until + limits.stuckEpochs, { premium: 1_000n });
	assert.notDeepEqual(market.pool, waiting.slice(1));
});

test('premiums rise even while the mpool is unreadable', () => {
	const market = new Market();
	const until = challenge.close - limits.hurryEpochs;
	for (let at = until - 2; at < challenge.close; at++) market.epoch(at, { premium: 300n, isRead: at < until });
	assert.deepEqual(market.posted, [0, 1]);
});

test('a dead message outside the mpool does not raise the price of its nonce', () => {
	const { bench, submission } = signedOnce();
	const message = bench.state.messages.get(submission.cid);
	assert.ok(message !== undefined);
	const { gasPremium } = submission.signed.message;
	const price = (): bigint => leastPremiumAt(bench.state, bench.sender, 0);
	const dearer = (gasPremium * 5n) / 4n;
	assert.ok(price() > dearer);
	message.status = { name: 'closed' };
	assert.equal(price(), 0n);
	message.inMpool = true;
	assert.ok(price() > dearer);
});

test('while the mpool is unreadable, a dead message last seen there must be outbid', () => {
	const { bench, submission } = signedOnce();
	const message = bench.state.messages.get(submission.cid);
	assert.ok(message !== undefined);
	const { gasPremium } = submission.signed.message;
	const price = (): bigint => leastPremiumAt(bench.state, bench.sender, 0);
	[message.status, message.seenInMpool] = [{ name: 'closed' }, true];
	assert.equal(price(), 0n);
	bench.see(NOW, { pool: null });
	assert.ok(price() > (gasPremium * 5n) / 4n);
});

test('a gap before two messages of one partition is filled with a third as a last resort', () => {
	const bench = new SubmitBench();
	const pool = [1, 2].map((nonce) => heardAt(bench, nonce));
	const nonces: number[] = [];
	for (let at = NOW; at < challenge.close && nonces.length === 0; at++) {
		nonces.push(...signedIn(bench, bench.see(at, { pool, posted: [0] })).map(({ signed }) => signed.message.nonce));
	}
	assert.deepEqual(nonces, [0]);
	assert.ok(
		bench.state.messages.values().some((message) => message.nonce === 0),
		'it is sent, too',
	);
});

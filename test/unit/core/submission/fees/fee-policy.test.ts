/** The fee rules, at the gas and the prices of a real chain. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { recoveryItem } from '../../../../../src/codec/mesh/recovery.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { adviceOf } from '../../../../../src/domain/monitoring/setup.ts';
import { DUE_CHALLENGE as challenge, MINER } from '../../../../support/core.ts';
import { FIL, Market, NANO_FIL, PLAIN_GAS, VERIFIED_GAS } from '../../../../support/market.ts';
import { NOW, of, SubmitBench } from '../../../../support/submit-bench.ts';

const { close } = challenge;
const reserved = ({ gasLimit, gasFeeCap }) => BigInt(gasLimit) * gasFeeCap;
const tips = ({ gasLimit, gasPremium }) => BigInt(gasLimit) * gasPremium;
const skipsOf = (market) => market.landed.map(({ call }) => [call.params.partition, [...call.params.skipped]]);

function run(market, from, until, prices) {
	for (let at = from; at < until; at++) market.epoch(at, prices);
	return market;
}

/** One proven partition, with a recovering sector. */
function recovering() {
	const market = new Market([0]);
	market.recovering = Bitfield.of([2]);
	return market;
}

test('the first replacement outbids what the last tipsets paid', () => {
	const premium = NANO_FIL / 5n;
	const market = run(new Market(), NOW, NOW + limits.stuckEpochs + 3, { premium, marketPremium: premium, maxFee: FIL });
	assert.deepEqual(market.posted, [0, 1]);
	assert.ok(market.signed.every(({ gasPremium }) => gasPremium < 2n * premium));
});

test('a market just below the fee limit is outbid, and no message exceeds the limit', () => {
	const baseFee = NANO_FIL;
	const maxFee = FIL;
	const highest = maxFee / BigInt(PLAIN_GAS) - baseFee;
	for (const [premium, posted] of [
		[highest, [0, 1]],
		[highest + 1n, []],
	]) {
		const market = run(new Market(), NOW, close, { baseFee, premium, marketPremium: premium, maxFee });
		assert.deepEqual(market.posted, posted);
		assert.ok(market.signed.every((message) => reserved(message) <= maxFee));
		assert.ok(market.signed.length <= 4, 'a message at the limit is not signed again');
	}
});

test('a bid that no replacement could follow offers the whole fee cap', () => {
	const maxFee = FIL / 2n;
	const cap = maxFee / BigInt(PLAIN_GAS);
	// The first replacement reaches 85% of the cap. The market then rises to 95%.
	const market = new Market([0]);
	const before = (cap * 68n) / 100n;
	const after = (cap * 95n) / 100n;
	run(market, NOW, NOW + limits.stuckEpochs + 1, { premium: after, marketPremium: before, maxFee });
	run(market, NOW + limits.stuckEpochs + 1, close, { premium: after, marketPremium: after, maxFee });
	assert.deepEqual(market.posted, [0]);
});

test('a message that is first sent from 12 epochs before the close outbids the market at once', () => {
	const prices = { premium: 10n * NANO_FIL, marketPremium: 10n * NANO_FIL, maxFee: FIL };
	const postedFrom = (at) => run(new Market([0]), at, at + 2, prices).posted;
	assert.deepEqual(
		[13, 12, 2].map((left) => postedFrom(close - left)),
		[[], [0], [0]],
	);
});

test('a message outbids the market at once if the limit does not pay twice the market price', () => {
	const prices = { baseFee: NANO_FIL, premium: NANO_FIL, marketPremium: NANO_FIL };
	const roomy = limits.feeRoom * BigInt(PLAIN_GAS) * 2n * NANO_FIL;
	const posted = (maxFee) => run(new Market([0]), NOW, NOW + 2, { ...prices, maxFee }).posted;
	assert.deepEqual([posted(roomy), posted(roomy - 1n)], [[], [0]]);
});

test('a full node that does not relay costs at most 0.01 FIL or a tenth of the limit, and the alarm names it', () => {
	for (const [maxFee, most] of [
		[FIL, FIL / 100n],
		[FIL / 1_000n, FIL / 10_000n],
	]) {
		const market = new Market();
		for (const partition of [0, 1]) market.bench.prove(partition);
		// From a realistic premium, the doublings alone would reach the limit.
		run(market, NOW, close - 1, { relays: false, marketPremium: 200_000n, maxFee });
		const highest = market.signed.map(tips).reduce((a, b) => (a > b ? a : b));
		assert.ok(highest <= most && highest > most / 2n, `${highest} of ${maxFee}`);
		assert.match(market.alarm('submission-stuck').reason, /does not relay/);
	}
});

test('if the full node does not tell the market, the last epochs use the limit', () => {
	const market = new Market();
	// The first bids know the market, and stop at the bound for a full node that does not relay.
	run(market, NOW, NOW + 10, { premium: NANO_FIL, marketPremium: NANO_FIL / 100n, maxFee: FIL });
	run(market, NOW + 10, close - limits.hurryEpochs, { premium: NANO_FIL, marketPremium: null, maxFee: FIL });
	assert.deepEqual(market.posted, []);
	run(market, close - limits.hurryEpochs, close, { premium: NANO_FIL, marketPremium: null, maxFee: FIL });
	assert.deepEqual(market.posted, [0, 1]);
});

test('if the full node never tells the market, a held proof outbids ordinary congestion, and the alarm says so', () => {
	const prices = { premium: NANO_FIL / 5n, marketPremium: null, maxFee: FIL };
	assert.deepEqual(run(new Market([0]), close - limits.skipHoldEpochs, close - 5, prices).posted, [0]);
	const { reason, advice } = run(new Market([0]), NOW, NOW + 12, prices).alarm('submission-stuck');
	assert.match(reason, /does not tell what other messages pay/);
	assert.match(advice, /GasEstimateGasPremium/);
});

test('a message that cannot pay is not signed, and the limit that its alarm names is enough', () => {
	const baseFee = 10n * NANO_FIL;
	const market = run(new Market(), NOW, NOW + 5, { baseFee, maxFee: FIL / 10n });
	assert.deepEqual(market.signed, []);
	const { reason, advice, neededFil } = market.alarm('submission-refused');
	assert.match(reason, /^At a base fee of 10 nanoFIL .* The fee limit of 0.1 FIL does not pay for that\.$/);
	assert.ok(advice.includes(`max_fee_fil under [submitter] to at least "${neededFil}"`));
	run(market, NOW + 5, NOW + 9, { baseFee, maxFee: BigInt(Math.round(Number(neededFil) * 100)) * (FIL / 100n) });
	assert.deepEqual(market.posted, [0, 1]);
	assert.equal(market.alarm('submission-refused'), undefined);
});

test('a message is signed once the next base fee could fall to its fee cap', () => {
	const maxFee = 7_000n * BigInt(PLAIN_GAS);
	assert.equal(run(new Market([0]), NOW, NOW + 1, { baseFee: 8_000n, maxFee }).signed.length, 1);
	assert.equal(run(new Market([0]), NOW, NOW + 1, { baseFee: 8_002n, maxFee }).signed.length, 0);
});

test('until 8 epochs before the close, a proof with skips is signed only if it pays the market', () => {
	const signed = (at, marketPremium) => {
		const market = new Market([]);
		market.bench.prove(0, Bitfield.of([2, 3]));
		return run(market, at, at + 1, { baseFee: 6_000n, marketPremium, maxFee: 7_000n * BigInt(PLAIN_GAS) }).signed
			.length;
	};
	assert.deepEqual([signed(close - 9, 1_000n), signed(close - 9, 1_001n), signed(close - 8, 1_001n)], [1, 0, 1]);
});

test('the alarm of a stuck message follows the base fee, and never advises `lotus mpool replace`', () => {
	const market = run(new Market([0]), NOW, NOW + 1, { maxFee: FIL / 10n });
	run(market, NOW + 1, NOW + 12, { baseFee: 10n * NANO_FIL, maxFee: FIL / 10n });
	assert.equal(market.alarm('submission-stuck').neededFil, '0.6');
	market.epoch(NOW + 12, { baseFee: 20n * NANO_FIL, maxFee: FIL / 10n });
	assert.equal(market.alarm('submission-stuck').neededFil, '1.2');
	assert.match(market.alarm('submission-stuck').advice, /`poster-node reload`/);
});

test('a fallback is requested only if the verified proof lacks room, and stays requested', () => {
	const roomy = limits.feeRoom * BigInt(VERIFIED_GAS) * NANO_FIL;
	const market = run(recovering(), NOW, NOW + 1, { baseFee: NANO_FIL, maxFee: roomy, relays: false });
	const requested = () => market.requests.filter(({ work }) => work.partition === 0).map(({ skipped }) => [...skipped]);
	assert.deepEqual(requested(), []);
	market.epoch(NOW + 1, { baseFee: NANO_FIL + 1n, maxFee: roomy, relays: false });
	assert.deepEqual(requested(), [[2]]);
	market.epoch(NOW + 2, { baseFee: 100n, maxFee: roomy, relays: false });
	assert.deepEqual(requested(), [[2]]);
	market.epoch(NOW + 3, { baseFee: 100n, maxFee: roomy });
	assert.deepEqual([requested(), skipsOf(market)], [[], [[0, []]]]);
});

test('the fallback is sent only if the verified proof cannot pay', () => {
	const enough = BigInt(VERIFIED_GAS) * NANO_FIL;
	for (const [budget, skips] of [
		[{ maxFee: enough }, []],
		[{ maxFee: enough / 2n }, [2]],
		[{ maxFee: FIL, balance: enough / 2n }, [2]],
	]) {
		const market = run(recovering(), NOW - 1, NOW, { baseFee: NANO_FIL, ...budget });
		market.answerRequests();
		run(market, NOW, NOW + 3, { baseFee: NANO_FIL, ...budget });
		assert.deepEqual(skipsOf(market)[0], [0, skips]);
	}
});

test('a fallback also skips the unreadable sectors, and none is made without a healthy sector', () => {
	for (const [recover, wanted] of [
		[[2], [[2, 3]]],
		[[3], []],
		[[1, 2, 4], []],
	]) {
		const market = new Market([]);
		market.bench.prove(0, Bitfield.of([3]));
		market.recovering = Bitfield.of(recover);
		market.epoch(NOW, { baseFee: NANO_FIL, maxFee: FIL / 10n });
		const requested = market.requests.filter(({ work }) => work.partition === 0);
		assert.deepEqual(
			requested.map(({ skipped }) => [...skipped]),
			wanted,
		);
	}
});

for (const [cause, dear] of [
	['the base fee', { baseFee: NANO_FIL }],
	['the premium', { premium: NANO_FIL, marketPremium: NANO_FIL }],
] as const) {
	test(`if ${cause} rises after the verified proof is signed, its fallback takes the nonce`, () => {
		const market = run(recovering(), NOW, NOW + 1, { maxFee: FIL / 10n });
		assert.equal(market.pool[0].signed.message.gasLimit, VERIFIED_GAS);
		run(market, NOW + 1, NOW + 10, { ...dear, maxFee: FIL / 10n });
		market.requests = market.requests.filter(({ work }) => work.partition === 0);
		market.answerRequests();
		run(market, NOW + 10, NOW + 25, { ...dear, maxFee: FIL / 10n });
		assert.deepEqual(skipsOf(market), [[0, [2]]]);
	});

	test(`if ${cause} rises, a proof that waits behind the verified one lands without a fallback`, () => {
		const market = new Market();
		market.recovering = Bitfield.of([2]);
		run(market, NOW, NOW + 2, { maxFee: FIL / 10n, relays: false });
		assert.deepEqual(
			market.pool.map(({ signed }) => signed.message.gasLimit),
			[VERIFIED_GAS, PLAIN_GAS],
		);
		run(market, NOW + 2, NOW + 20, { ...dear, maxFee: FIL / 10n });
		assert.equal(market.posted[0], 1);
	});
}

test('a proof just below the base fee leaves its nonce to a slightly cheaper one that pays', () => {
	const market = new Market();
	market.firstGas = PLAIN_GAS + 2_000_000;
	const maxFee = BigInt(PLAIN_GAS + 1_000_000) * NANO_FIL;
	run(market, NOW, NOW + 2, { maxFee, relays: false });
	run(market, NOW + 2, NOW + 20, { baseFee: NANO_FIL, maxFee });
	assert.equal(market.posted[0], 1);
});

test('a message that pays the market keeps its nonce, although this node has a lower limit', () => {
	const market = new Market();
	market.recovering = Bitfield.of([2]);
	run(market, NOW, NOW + 1, { baseFee: NANO_FIL, maxFee: FIL, relays: false });
	run(market, NOW + 1, NOW + 10, { baseFee: NANO_FIL, maxFee: FIL / 10n, relays: false });
	market.epoch(NOW + 10, { baseFee: NANO_FIL, maxFee: FIL / 10n });
	assert.deepEqual(market.posted, [0, 1]);
});

test('a replacement keeps the fee cap that its message has reserved', () => {
	const market = new Market([0]);
	// The unproven partition has a share of the balance too. The first message exceeds its own to cover the base fee.
	const balance = 3n * BigInt(PLAIN_GAS) * NANO_FIL;
	const premium = NANO_FIL / 10n;
	run(market, NOW, NOW + 2, { baseFee: 2n * NANO_FIL, premium, marketPremium: premium, maxFee: FIL, balance });
	run(market, NOW + 2, NOW + 8, { baseFee: NANO_FIL, premium, marketPremium: premium, maxFee: FIL, balance });
	assert.deepEqual(market.posted, [0]);
});

test('an expensive proof leaves the balance that a plain one needs', () => {
	const market = new Market();
	market.recovering = Bitfield.of([2]);
	run(market, NOW, NOW + 4, { baseFee: NANO_FIL, maxFee: FIL, balance: BigInt(VERIFIED_GAS - 10_000_000) * NANO_FIL });
	assert.equal(market.posted[0], 1);
});

test('a recovery is declared only if the limit and the balance pay twice for its proof', () => {
	const declare = (proofGas, budget) => {
		const bench = new SubmitBench();
		const work = recoveryItem(MINER, challenge.deadline + 2, close + 50);
		const sectors = Bitfield.of([7]);
		bench.see(NOW - 1, { baseFee: NANO_FIL, budget });
		const offered = bench.give({ type: 'recoverable', work, good: sectors, bad: Bitfield.empty });
		const prepared = [0, 1, 2].flatMap((i) => [
			...bench.see(NOW + i, { baseFee: NANO_FIL, budget }),
			...bench.second(),
		]);
		assert.equal(of([...offered, ...prepared], 'prepare-recovery').length, 1);
		const declarations = proofGas.map((_, partition) => ({ deadline: work.deadline, partition, sectors }));
		const gas = { limit: 20_000_000 * declarations.length, feeCap: 2n * NANO_FIL, premium: 0n };
		const answer = {
			settled: Bitfield.empty,
			batch: { declarations, proofGas, gas },
			actorNonce: 0,
			nextNonce: 0,
		};
		const effects = bench.give({ type: 'recovery-prepared', work: work.id, epoch: NOW + 2, ...answer });
		return of(effects, 'sign').length === 1 ? 'declared' : of(effects, 'alarm')[0].alarm.facts.code;
	};
	const milli = (count) => BigInt(count) * (FIL / 1_000n);
	const funded = (count) => ({ maxFee: FIL, actor: { nonce: 0, balance: milli(count) } });
	assert.equal(declare([320e6], { maxFee: milli(640) }), 'declared');
	assert.equal(declare([320e6], { maxFee: milli(639) }), 'wallet-fee-cap');
	assert.equal(declare([191e6], { maxFee: milli(382) }), 'declared');
	assert.equal(declare([191e6], { maxFee: milli(381) }), 'wallet-fee-cap');
	assert.equal(declare([320e6, 320e6], funded(1_360)), 'declared');
	assert.equal(declare([320e6, 320e6], funded(1_359)), 'not-enough-funds');
});

test('a hold ends if the budget does not pay twice for the proof', () => {
	const roomy = limits.feeRoom * BigInt(PLAIN_GAS) * 900n;
	for (const [budget, signed] of [
		[{ maxFee: roomy, balance: roomy }, 0],
		[{ maxFee: roomy - 1n }, 1],
		[{ maxFee: FIL, balance: roomy - 1n }, 1],
	] as const) {
		const market = new Market([]);
		market.bench.prove(0, Bitfield.of([2, 3]));
		assert.equal(run(market, NOW, NOW + 3, { baseFee: 900n, ...budget }).signed.length, signed);
	}
});

test("the alarm blames another program only if the earlier nonce is not the mesh's own", () => {
	const market = run(new Market(), NOW, NOW + limits.stuckAlarmEpochs - 1, { relays: false });
	const { messages } = market.bench.state;
	for (const message of messages.values()) if (message.nonce === 0) message.status = { name: 'closed' };
	run(market, NOW + limits.stuckAlarmEpochs, NOW + limits.stuckAlarmEpochs + 1, { relays: false });
	const facts = market.alarm('submission-stuck');
	assert.match(facts.reason, /^The mesh's message 1 .* waits behind its own message 0,/);
	assert.match(adviceOf(facts, {}), /`lotus net peers`/);
});

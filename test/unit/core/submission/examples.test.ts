/** The figures in the worked examples of src/core/submission, whose deadline is open from epoch 100 to 160. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isLastChance, mayLand, rankStep } from '../../../../src/core/submission/timing.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { DUE_CHALLENGE as challenge } from '../../../support/core.ts';
import { FIL, Market, NANO_FIL } from '../../../support/market.ts';
import { messageOf, of, paramsOf, SubmitBench } from '../../../support/submit-bench.ts';

/** Converts an epoch of the examples to the bench's deadline. */
const at = (epoch: number): number => challenge.open - 100 + epoch;

/** Runs the epochs from `first` to `last`, and returns the epoch, premium and fee cap of each message signed in them. */
function bids(market: Market, first: number, last: number, prices = {}) {
	const signed = [];
	for (let epoch = first; epoch <= last; epoch++) {
		const before = market.signed.length;
		market.epoch(at(epoch), prices);
		signed.push(...market.signed.slice(before).map(({ gasPremium, gasFeeCap }) => [epoch, gasPremium, gasFeeCap]));
	}
	return signed;
}

test('timing.ts: the phases before the close', () => {
	assert.deepEqual([rankStep(151, 160), rankStep(152, 160)], [2, 1]);
	assert.deepEqual([isLastChance(156, 160), isLastChance(157, 160)], [false, true]);
	assert.deepEqual([mayLand(158, 160), mayLand(159, 160)], [true, false]);
});

test('fee-policy.ts: the first bid and its replacements', () => {
	function replacement(prices) {
		const market = new Market([0]);
		assert.deepEqual(bids(market, 104, 104), [[104, 100n, 1_100n]]);
		return bids(market, 105, 109, { ...prices, relays: false });
	}
	assert.deepEqual(replacement({ marketPremium: 400n }), [[109, 500n, 1_500n]]);
	assert.deepEqual(replacement({ baseFee: 2_000n }), [[105, 126n, 20_126n]]);
	assert.deepEqual(bids(new Market([0]), 154, 154), [[154, 400n, 1_400n]]);
});

test('replace-by-fee.ts: an outbid premium doubles every five epochs', () => {
	const signed = bids(new Market([0]), 104, 125, { premium: 300n });
	assert.deepEqual(
		signed.map(([epoch, premium]) => [epoch, premium]),
		[
			[104, 100n],
			[109, 200n],
			[114, 400n],
		],
	);
});

test('stuck-alarm.ts: a replacement does not delay the alarm', () => {
	const market = new Market([0]);
	bids(market, 104, 113, { relays: false });
	assert.equal(market.alarm('submission-stuck'), undefined);
	bids(market, 114, 114, { relays: false });
	assert.match(market.alarm('submission-stuck').reason, /probably does not relay/);
});

test('funds.ts: the fee cap of the first of two proofs', () => {
	const firstCap = (prices) => bids(new Market(), 104, 104, { balance: (FIL * 24n) / 100n, ...prices })[0][2];
	assert.equal(firstCap({ baseFee: NANO_FIL }), 5n * NANO_FIL);
	assert.equal(firstCap({ baseFee: NANO_FIL, maxFee: (FIL * 48n) / 1_000n }), 2n * NANO_FIL);
	assert.equal(firstCap({ baseFee: 6n * NANO_FIL }), (15n * NANO_FIL) / 2n + 100n);
});

test('fallback.ts: the price decides which proof is requested and sent', () => {
	function outcome(nanoFil: bigint) {
		const market = new Market([0]);
		market.recovering = Bitfield.of([2]);
		let isRequested = false;
		for (let epoch = 104; epoch < 110; epoch++) {
			market.epoch(at(epoch), { baseFee: nanoFil * NANO_FIL, maxFee: FIL });
			isRequested ||= market.requests.length > 0;
			market.answerRequests();
		}
		return { isRequested, skipped: market.landed.map(({ call }) => call.params.skipped.size) };
	}
	assert.deepEqual(outcome(1n), { isRequested: false, skipped: [0] });
	assert.deepEqual(outcome(2n), { isRequested: true, skipped: [0] });
	assert.deepEqual(outcome(4n), { isRequested: true, skipped: [1] });
});

test('nonce-gaps.ts: what has the nonce decides when and how the gap is filled', () => {
	function filling({ isLate = false, isExternal = false, isInMpool = false }) {
		const bench = new SubmitBench();
		const blocked = messageOf(bench, paramsOf(1), { nonce: 8 });
		const proof = messageOf(bench, paramsOf(0), { nonce: 7 });
		const occupant = isExternal ? { ...proof, call: null } : proof;
		bench.prove(1);
		if (isLate) {
			bench.see(at(110), { nonce: 7, pool: [occupant, blocked] });
			bench.state.messages.get(occupant.cid).status = { name: 'closed' };
		}
		const pool = isInMpool ? [occupant, blocked] : [blocked];
		for (let epoch = 110; epoch < 160; epoch++) {
			const effects = [...bench.see(at(epoch), { nonce: 7, pool }), ...bench.second()];
			if (of(effects, 'push').some(({ cid }) => cid === occupant.cid)) return `${epoch} pushes`;
			const [sign] = of(effects, 'sign');
			if (sign !== undefined) return `${epoch} signs at ${sign.nonce} with premium ${sign.gas.premium}`;
		}
		return 'never';
	}
	assert.equal(filling({}), '112 signs at 7 with premium 100');
	assert.equal(filling({ isLate: true }), '112 pushes');
	assert.equal(filling({ isLate: true, isInMpool: true }), '115 signs at 7 with premium 126');
	assert.equal(filling({ isExternal: true, isInMpool: true }), '152 signs at 7 with premium 126');
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { marketPremiumOf } from '../../../../../src/node/proving/chain/market.ts';

const BASE_FEE = 1_000n;
/** Lotus's answer for tipsets that paid less than 100,000 attoFIL, with its noise. */
const FLOOR = 201_300n;
const message = (limit: number, premium: bigint, feeCap = BASE_FEE + premium) => ({ limit, premium, feeCap });

test('full blocks show their price, although the estimate shows only their cheapest message', () => {
	const block = [message(1e9, 5n), message(4e9, 9_000_000n), message(4e9, 7_000_000n)];
	assert.equal(marketPremiumOf(FLOOR, block, BASE_FEE), 7_000_000n);
	assert.equal(marketPremiumOf(undefined, block, BASE_FEE), 7_000_000n);
	assert.equal(marketPremiumOf(8_000_000n, block, BASE_FEE), 8_000_000n);
});

test('a premium counts only as far as its fee cap pays it', () => {
	assert.equal(marketPremiumOf(FLOOR, [message(9e9, 9_000_000n, BASE_FEE + 500n)], BASE_FEE), 500n);
});

test("Lotus's lowest estimate is no price: blocks have room, or the market is unknown", () => {
	assert.equal(marketPremiumOf(FLOOR, [message(7e9, 9_000_000n)], BASE_FEE), 0n);
	assert.equal(marketPremiumOf(FLOOR, undefined, BASE_FEE), undefined);
	assert.equal(marketPremiumOf(300_000n, undefined, BASE_FEE), 300_000n);
});

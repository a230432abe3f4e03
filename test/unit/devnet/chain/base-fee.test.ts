/** The base fee rule. The three tables are the test cases of FIP-0115, by William Morriss and Lin Zexiao (CC0). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { effectivePremium, nextBaseFee, percentilePremium } from '../../../../src/devnet/chain/base-fee.ts';
import { attoFil } from '../../../../src/domain/ids.ts';

test('the effective premium is what the fee cap leaves, and never negative', () => {
	for (const [baseFee, feeCap, premium, expected] of [
		[8n, 8n, 8n, 0n],
		[8n, 16n, 7n, 7n],
		[8n, 19n, 10n, 10n],
		[123_456n, 123_455n, 123_455n, 0n],
		[123_456n, 1_234_567n, 1_111_112n, 1_111_111n],
	] as const) {
		assert.equal(effectivePremium({ gasFeeCap: attoFil(feeCap), gasPremium: attoFil(premium) }, baseFee), expected);
	}
});

test('the 20th percentile is weighted by gas limit, padded with zeros and cut at the block limit', () => {
	for (const [highGas, lowPremium, lowGas, expected] of [
		[5_999_999_999, 100n, 2_000_000_000, 0n],
		[5_999_999_999, 0n, 2_000_000_001, 0n],
		[5_999_999_999, 100n, 2_000_000_001, 100n],
		[7_999_999_999, 100n, 2_000_000_001, 100n],
		[8_000_000_000, 100n, 2_000_000_000, 123n],
		[8_000_000_000, 100n, 9_000_000_000, 123n],
	] as const) {
		const bids = [
			{ gasPremium: lowPremium, gasLimit: lowGas },
			{ gasPremium: 123n, gasLimit: highGas },
		];
		assert.equal(percentilePremium(bids), expected, `${highGas} and ${lowGas} gas`);
	}
});

test('the base fee moves by at most an eighth, and never below the minimum', () => {
	for (const [baseFee, premiums, expected] of [
		[100n, [0, 13, 14, 26], [100, 100, 101, 113]],
		[801n, [0, 20, 40, 60, 80, 100], [700, 720, 740, 760, 780, 800]],
		[801n, [120, 140, 160, 180, 200, 201], [820, 840, 860, 880, 900, 901]],
		[808n, [0, 1, 201, 202, 203], [707, 708, 908, 909, 909]],
	] as const) {
		assert.deepEqual(
			premiums.map((premium) => Number(nextBaseFee(baseFee, BigInt(premium)))),
			expected,
		);
	}
});

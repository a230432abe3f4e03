/**
 * A sender can fail to pay for a message in two ways: the configured fee limit is too low, or its balance is.
 * `findShortfall` checks both and words the alarm, so that signing, alarms and `doctor` give the same figures. The rest
 * of the file formats amounts, which are all in attoFIL.
 *
 * Example: a proof costs 0.8 FIL, and the limit is 0.5 FIL. The advice is a limit of 2 FIL, which leaves room for
 * rising prices.
 */

import { limits } from '../limits.ts';
import type { Step } from '../monitoring/setup.ts';

const FIL_DIGITS = 18;
const ONE_FIL = 10n ** BigInt(FIL_DIGITS);
const NANO_DIGITS = 9;

/** In attoFIL per gas. */
export interface Prices {
	readonly baseFee: bigint;
	readonly marketPremium?: bigint | undefined;
}

/** What a sender may spend. An unknown bound does not limit it. */
export interface Budget {
	readonly address: string;
	readonly maxFee?: bigint | undefined;
	readonly actor?: { readonly balance: bigint } | undefined;
}

export interface Expense {
	/** The subject of a sentence, such as `the proof`. */
	readonly what: string;
	/** The gas limit of the largest message. */
	readonly gas: number;
	/** The gas limit of all messages, if there are several. */
	readonly totalGas?: number;
	/** The factor by which prices may still rise before the message is sent. */
	readonly room?: bigint;
	/** What happens if it is not paid for, as a sentence. */
	readonly otherwise?: string;
}

/** The consequence of a recovery that is not paid for. */
export const STAYS_FAULTY = 'Until then the faulty sectors stay faulty, and the healthy ones keep their power.';

/** The facts of an alarm. */
export type Shortfall = Step & {
	readonly code: 'wallet-fee-cap' | 'not-enough-funds';
	readonly reason: string;
	readonly advice: string;
	readonly baseFee: string;
	/** The fee limit to set, or the funds to add. */
	readonly neededFil: string;
};

/** The price per gas that the last tipsets paid. */
export function marketPrice({ baseFee, marketPremium = limits.postPremium }: Prices): bigint {
	return baseFee + marketPremium;
}

/** Null if the fee limit and the balance both pay for the expense. */
export function findShortfall(expense: Expense, prices: Prices, { address, maxFee, actor }: Budget): Shortfall | null {
	const { what, gas, totalGas = gas, room = 1n, otherwise = '' } = expense;
	const price = marketPrice(prices);
	const isLimitLow = maxFee !== undefined && maxFee < room * BigInt(gas) * price;
	const isBalanceLow = actor !== undefined && actor.balance < room * BigInt(totalGas) * price;
	if (!isLimitLow && !isBalanceLow) return null;
	// The advice covers `feeRoom` times the cost, which recoveries and held proofs need. It adds a quarter, so that the
	// amount still suffices after prices have risen a little.
	const advised = (gasLimit: number): bigint => roundUp((limits.feeRoom * BigInt(gasLimit) * price * 5n) / 4n);
	const advisedLimit = filText(advised(gas));
	const advisedFunds = filText(max(advised(totalGas), ONE_FIL));
	const fixes = [
		isLimitLow &&
			`Set max_fee_fil under [submitter] to at least "${advisedLimit}" on each submitter, and run \`poster-node reload\` there.`,
		isBalanceLow && `Fund the sender with ${advisedFunds} FIL.`,
	];
	const cost = filText(roundUp(BigInt(isLimitLow ? gas : totalGas) * price));
	const lowAmount = isLimitLow
		? `The fee limit of ${filText(maxFee)} FIL`
		: `The balance of ${address}, ${filText(actor?.balance ?? 0n)} FIL,`;
	const complaint = room > 1n ? `must be ${room} times that, because prices can rise` : 'does not pay for that';
	return {
		code: isLimitLow ? 'wallet-fee-cap' : 'not-enough-funds',
		reason: `At ${pricesText(prices)}, ${what} costs up to ${cost} FIL. ${lowAmount} ${complaint}.${otherwise && ` ${otherwise}`}`,
		advice: fixes.filter(Boolean).join(' '),
		...(isBalanceLow && { step: 'send', target: address, amountFil: advisedFunds }),
		baseFee: String(prices.baseFee),
		neededFil: isLimitLow ? advisedLimit : advisedFunds,
	};
}

export function pricesText({ baseFee, marketPremium }: Prices): string {
	const premium = marketPremium === undefined ? '' : ` and a premium of ${priceText(marketPremium)}`;
	return `a base fee of ${priceText(baseFee)}${premium}`;
}

/** A price per gas, such as `175 attoFIL` or `0.2 nanoFIL`. From 1,000 attoFIL on it has two significant digits. */
export function priceText(price: bigint): string {
	const rounded = price < 1_000n ? price : BigInt(Number(Number(price).toPrecision(2)));
	return rounded < 1_000_000n ? `${rounded} attoFIL` : `${decimalText(rounded, NANO_DIGITS)} nanoFIL`;
}

/** Formats attoFIL as FIL, such as `0.5` or `12`. */
export function filText(amount: bigint): string {
	return decimalText(amount, FIL_DIGITS);
}

function decimalText(amount: bigint, decimals: number): string {
	const digits = amount.toString().padStart(decimals + 1, '0');
	return `${digits.slice(0, -decimals)}.${digits.slice(-decimals)}`.replace(/\.?0+$/, '');
}

/** Keeps two significant digits. */
export function roundUp(amount: bigint): bigint {
	const unit = 10n ** BigInt(Math.max(0, amount.toString().length - 2));
	return ((amount + unit - 1n) / unit) * unit;
}

export function min(a: bigint, b: bigint): bigint {
	return a < b ? a : b;
}

export function max(a: bigint, b: bigint): bigint {
	return a > b ? a : b;
}

/** The base fee follows the premiums that a tipset paid. Sources: FIP-0115, Lotus `chain/store/basefee.go`. */

import { min } from '../../domain/chain/fees.ts';
import type { Message } from '../../domain/chain/message.ts';
import { type AttoFil, attoFil } from '../../domain/ids.ts';

/** Lowest base fee of the protocol, attoFIL per gas. */
export const MINIMUM_BASE_FEE = attoFil(100n);
export const BLOCK_GAS_LIMIT = 10_000_000_000;
/** The 20th percentile is the last unit of gas in the best-paying four fifths of a block. */
const PERCENTILE_GAS = (BLOCK_GAS_LIMIT / 5) * 4;
/** The fee changes by an eighth at most, rounded up. */
const MAX_CHANGE_DENOMINATOR = 8n;

/** An amount of gas in a block and its premium in attoFIL per gas. */
export interface Bid {
	readonly gasPremium: bigint;
	readonly gasLimit: number;
}

/** The part of the premium that the fee cap leaves after the base fee. */
export function effectivePremium(message: Pick<Message, 'gasFeeCap' | 'gasPremium'>, baseFee: bigint): bigint {
	return message.gasFeeCap < baseFee ? 0n : min(message.gasFeeCap - baseFee, message.gasPremium);
}

/** `bids` holds effective premiums. Unused gas counts as a premium of zero. */
export function percentilePremium(bids: readonly Bid[]): bigint {
	let gas = 0;
	for (const { gasPremium, gasLimit } of highestFirst(bids)) {
		gas += gasLimit;
		if (gas >= PERCENTILE_GAS) return gasPremium;
	}
	return 0n;
}

/** The base fee rises while the percentile premium exceeds an eighth of it, and falls otherwise. */
export function nextBaseFee(baseFee: bigint, premium: bigint): AttoFil {
	const maxChange = (baseFee + MAX_CHANGE_DENOMINATOR - 1n) / MAX_CHANGE_DENOMINATOR;
	const next = baseFee + min(maxChange, premium - maxChange);
	return next < MINIMUM_BASE_FEE ? MINIMUM_BASE_FEE : attoFil(next);
}

export function highestFirst(bids: readonly Bid[]): readonly Bid[] {
	return bids.toSorted((a, b) => Number(b.gasPremium - a.gasPremium));
}

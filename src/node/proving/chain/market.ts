/** Finds the premium that a message needs to enter a block. */
import { max, min } from '../../../domain/chain/fees.ts';
import type { Gas } from '../../../domain/chain/message.ts';
import { type AttoFil, attoFil } from '../../../domain/ids.ts';

/**
 * An estimate up to this shows no competition. If recent tipsets paid less than 100,000 attoFIL, Lotus answers 200,000
 * and adds about 1% of noise.
 */
const LEAST_ESTIMATE = 210_000n;
/** FIP-0115 reads the premium at four fifths of one block's gas limit. */
const FULL_GAS = 8_000_000_000;

/**
 * Returns the higher of two prices: the full node's `estimate`, and the premium that was needed to be among the
 * best-paying `FULL_GAS` of the head's messages (`included`). An argument is undefined if it could not be read. The
 * result is zero if neither shows competition, and undefined if that is unknown.
 *
 * The estimate alone cannot rule competition out: if the full blocks of a tipset hold the same messages, Lotus reports
 * the cheapest of them (`medianGasPremium`).
 */
export function marketPremiumOf(
	estimate: bigint | undefined,
	included: readonly Gas[] | undefined,
	baseFee: bigint,
): AttoFil | undefined {
	const estimated = estimate !== undefined && estimate > LEAST_ESTIMATE ? estimate : 0n;
	if (included === undefined) return estimated > 0n ? attoFil(estimated) : undefined;
	const bids = included.map(({ limit, feeCap, premium }) => ({ limit, tip: min(premium, feeCap - baseFee) }));
	let gas = 0;
	for (const { limit, tip } of bids.sort((a, b) => Number(b.tip - a.tip))) {
		gas += limit;
		if (gas >= FULL_GAS) return attoFil(max(estimated, tip));
	}
	return attoFil(estimated);
}

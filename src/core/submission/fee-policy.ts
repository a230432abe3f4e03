/**
 * Chooses the gas limit, premium and fee cap of every message. The fee cap is generous, because it costs nothing unless
 * the base fee rises. The premium is paid in full, so it follows what the last tipsets paid (docs/development/adr/0016).
 */

import { max, min } from '../../domain/fees.ts';
import { attoFil } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { Gas } from '../../domain/message.ts';
import type { ChainView } from '../api.ts';
import { exceedsBalance, fitToBudget, paysMarket, projectedBaseFee } from './funds.ts';
import { isInMpool, isLive, messagesFor, messagesFrom } from './messages.ts';
import type { Message, Target, Uses } from './state.ts';

/** The FVM's SysErrOutOfGas (FIP-0030). */
const OUT_OF_GAS = 7;
/** Like Lotus's estimate, a fee cap covers 20 epochs in which the base fee rises by an eighth. */
const FEE_CAP_BASE_FEES = 10n;
/** The market premium is up to three epochs old, so a bid may go up to this multiple of it. */
const MARKET_MULTIPLE = 4n;
/** Bids without evidence of competition use at most this part of the fee limit. */
const BLIND_LIMIT_DIVISOR = 10n;

type Pricing = Uses<'roster' | 'partitions' | 'chain' | 'messages'>;

/** A price within the fee limit and the balance, and the lowest premium that the mpool accepts at its nonce. */
export interface Bid {
	readonly gas: Gas;
	readonly leastPremium: bigint;
}

/**
 * Prices a target's new message from the full node's estimate. The gas limit grows by 25% for each earlier message that
 * ran out of gas, if the budget pays for that. A message outbids the market at once if it is late, or if a rise in
 * prices could soon leave it unpaid. A late one starts where its replacements would have got to.
 */
export function firstBid(state: Pricing, view: ChainView, target: Target, nonce: number, estimate: Gas): Bid {
	const failures = messagesFor(state, target).filter(
		({ status }) => status.name === 'failed' && status.exitCode === OUT_OF_GAS,
	).length;
	const gasLimit = Math.floor((estimate.limit * (4 + failures)) / 4);
	const limit = paysMarket(state, view, { target, nonce, gasLimit }) ? gasLimit : estimate.limit;
	const { close } = target.item;
	const rounds = Math.max(0, view.epoch - (close - limits.hurryEpochs));
	const hasRoom = paysMarket(state, view, { target, nonce, gasLimit: limit }, limits.feeRoom);
	const hasTime = hasRoom && view.epoch < close - limits.doubtfulEpochs;
	const premium = hasTime ? estimate.premium : raisedPremium(view, { ...estimate, limit }, close, rounds);
	return bidAt(state, view, target, nonce, { limit, feeCap: estimate.feeCap, premium: attoFil(premium) });
}

/** Raises the price enough to replace other messages at the nonce, and then fits it to the fee limit and the balance. */
export function bidAt(state: Pricing, view: ChainView, target: Target, nonce: number, wanted: Gas): Bid {
	const leastPremium = leastPremiumAt(state, view.sender.address, nonce);
	const premium = attoFil(max(wanted.premium, leastPremium));
	const { limit } = wanted;
	// If the budget could not pay for a further replacement, this bid is the last one, so it offers all there is.
	const next = attoFil(replacingPremium(premium));
	const highest = fitToBudget(state, view, target, nonce, { limit, feeCap: next, premium: next });
	if (highest.premium < next) return { gas: highest, leastPremium };
	const feeCap = attoFil(max(wanted.feeCap, FEE_CAP_BASE_FEES * view.baseFee + premium));
	return { gas: fitToBudget(state, view, target, nonce, { limit, feeCap, premium }), leastPremium };
}

/**
 * The price that should replace a stuck message, or null if no better one is allowed. `outbidUntil` is the close that
 * the message will miss at its premium, or null if only its fee cap is in question.
 */
export function replacementPrice(
	state: Pricing,
	view: ChainView,
	message: Message,
	target: Target,
	outbidUntil: number | null,
): { readonly gas: Gas; readonly why: string } | null {
	const before = gasOf(message);
	const premium = outbidUntil === null ? before.premium : raisedPremium(view, before, outbidUntil, 1);
	const isRaised = premium >= replacingPremium(before.premium);
	const isUnfunded = exceedsBalance(state, view, message);
	const isCapLow = before.feeCap < projectedBaseFee(view) + before.premium;
	if (!isUnfunded && !isCapLow && !isRaised) return null;
	const wanted = { ...before, premium: attoFil(premium) };
	const { gas, leastPremium } = bidAt(state, view, target, message.nonce, wanted);
	if (gas.premium < leastPremium) return null;
	if (isUnfunded) return mayLandAt(view, gas) ? { gas, why: 'exceeds-balance' } : null;
	// A lowered fee limit must not take the room that the base fee needs.
	if (gas.feeCap < before.feeCap && gas.feeCap < 2n * view.baseFee) return null;
	if (tipOf(view, gas) <= tipOf(view, before)) return null;
	if (isCapLow && gas.feeCap > before.feeCap) return { gas, why: 'fee-too-low' };
	return isRaised ? { gas, why: 'outbid' } : null;
}

/** True if the fee cap covers the next base fee, should that fall by the most it can. */
export function mayLandAt({ baseFee }: ChainView, { feeCap }: Gas): boolean {
	return feeCap >= baseFee - (baseFee + 7n) / 8n;
}

/** What a block producer earns per gas. It is negative if the fee cap is below the base fee. */
export function tipOf({ baseFee }: ChainView, { feeCap, premium }: Gas): bigint {
	return min(feeCap - baseFee, premium);
}

export function gasOf({ submission }: Message): Gas {
	const { gasLimit, gasFeeCap, gasPremium } = submission.signed.message;
	return { limit: gasLimit, feeCap: gasFeeCap, premium: gasPremium };
}

/** Doubles the premium in each round, and at least outbids the market. */
function raisedPremium(view: ChainView, { limit, premium }: Gas, close: number, rounds: number): bigint {
	const { marketPremium, sender, epoch } = view;
	const raised = max(premium << BigInt(rounds), ((marketPremium ?? 0n) * 5n) / 4n);
	// A message that outbids the market and still waits is not being relayed, and no premium helps it.
	const blind = min(
		limits.blindPremiumAttoFil,
		(sender.maxFee ?? limits.blindPremiumAttoFil * BLIND_LIMIT_DIVISOR) / BLIND_LIMIT_DIVISOR,
	);
	// If the market is unknown, a high fee is better than a miss. Doubling a low premium would take too many epochs.
	if (marketPremium === undefined && epoch >= close - limits.hurryEpochs) return max(raised, blind / BigInt(limit));
	const ceiling = max(blind / BigInt(limit), MARKET_MULTIPLE * (marketPremium ?? 0n));
	return max(premium, min(raised, ceiling));
}

/** Lotus's mpool requires 1.1 times the replaced premium, and its own replacements pay 1.25. One more attoFIL covers rounding. */
export function replacingPremium(premium: bigint): bigint {
	return (premium * 5n + 3n) / 4n + 1n;
}

/** The lowest premium that replaces the other messages at the nonce. */
export function leastPremiumAt(state: Uses<'chain' | 'messages'>, address: string, nonce: number): bigint {
	// Ignore messages with a bad signature: they cannot be in the mpool.
	const signed = messagesFrom(state, address).filter(
		(message) => message.nonce === nonce && message.signatureCheck === 'passed',
	);
	// A message for a closed deadline may be in no mpool. Outbid it if this one lists it, or a cheaper one failed to land.
	// A message that left its nonce is always outbid, because the view of the mpool may not show it yet.
	const isRetry = signed.some((message) => isLive(message) || message.status.name === 'yielded');
	const views = state.chain.views.values().filter(({ sender }) => sender.address === address);
	const known = signed.flatMap((message) =>
		isRetry || views.some((view) => isInMpool(view, message)) ? message.submission.signed : [],
	);
	const inMpool = views.flatMap(({ sender }) => sender.pool ?? []).map((waiting) => waiting.signed);
	return [...known, ...inMpool]
		.filter(({ message }) => message.nonce === nonce)
		.reduce((least, { message }) => max(least, replacingPremium(message.gasPremium)), 0n);
}

/**
 * Chooses the gas limit, premium and fee cap of every message. The fee cap is generous, because it costs nothing unless
 * the base fee rises. The premium is paid in full, so it follows the market premium, which is what the last tipsets
 * paid (docs/development/adr/0016).
 *
 * Invariant: every bid fits the budget, which is the operator's fee limit and the message's share of the balance
 * (funds.ts). A replacement raises the premium by at least a quarter, or is not made.
 *
 * Example, in attoFIL per gas: the base fee, the market premium and the full node's estimate of the premium are all 100.
 * The deadline closes at epoch 160, and the budget is ample. Each row after the first is an alternative.
 *
 *                                                         premium    fee cap
 *     the first message                                       100      1,100
 *     replaced, because the base fee has risen to 2,000       126     20,126
 *     replaced, because the market premium is 400             500      1,500
 *     the first message, if it is signed only at 154          400      1,400
 */

import { max, min } from '../../../domain/chain/fees.ts';
import { BLOCK_GAS_LIMIT } from '../../../domain/chain/gas.ts';
import type { Gas } from '../../../domain/chain/message.ts';
import { attoFil } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { ChainView } from '../../api.ts';
import { isInMpool, isLive, messagesFor, messagesFrom } from '../messages.ts';
import type { Message, Target, Uses } from '../state.ts';
import { isUrgent, urgentFrom } from '../timing.ts';
import { exceedsBalance, fitToBudget, paysMarket, projectedBaseFee } from './funds.ts';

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
 * Prices a target's new message from the full node's estimate. It outbids the market at once if little time is left, or
 * if a rise in prices could soon leave it unpaid.
 */
export function firstBid(state: Pricing, view: ChainView, target: Target, nonce: number, estimate: Gas): Bid {
	const { close } = target.item;
	const limit = firstGasLimit(state, view, target, nonce, estimate.limit);
	const hasRoom = paysMarket(state, view, { target, nonce, gasLimit: limit }, limits.feeRoom);
	const hasTime = view.epoch < close - limits.skipHoldEpochs;
	// Near the close there is no time for rounds of replacement, so start at the premium that they would have reached.
	const missedRounds = Math.max(0, view.epoch - urgentFrom(close));
	const premium =
		hasRoom && hasTime ? estimate.premium : raisedPremium(view, { ...estimate, limit }, close, missedRounds);
	return bidAt(state, view, target, nonce, { limit, feeCap: estimate.feeCap, premium: attoFil(premium) });
}

/**
 * Adds a quarter to the estimate for each earlier message that ran out of gas, if the budget pays for that. An mpool
 * refuses more gas than a block has, and the margin of Venus's estimate can exceed that.
 */
function firstGasLimit(state: Pricing, view: ChainView, target: Target, nonce: number, estimated: number): number {
	const failures = messagesFor(state, target).filter(
		({ status }) => status.name === 'failed' && status.exitCode === OUT_OF_GAS,
	).length;
	const gasLimit = Math.min(Math.floor((estimated * (4 + failures)) / 4), BLOCK_GAS_LIMIT);
	return paysMarket(state, view, { target, nonce, gasLimit }) ? gasLimit : Math.min(estimated, gasLimit);
}

/**
 * Raises the price enough to replace other messages at the nonce, and then fits it to the fee limit and the balance.
 */
export function bidAt(state: Pricing, view: ChainView, target: Target, nonce: number, wanted: Gas): Bid {
	const leastPremium = leastPremiumAt(state, view.sender.address, nonce);
	const premium = attoFil(max(wanted.premium, leastPremium));
	const { limit } = wanted;
	// If the budget could not pay for a further replacement, this bid is the last one, so it offers all there is.
	const next = attoFil(replacingPremium(premium));
	const affordable = fitToBudget(state, view, target, nonce, { limit, feeCap: next, premium: next });
	const isLastBid = affordable.premium < next;
	if (isLastBid) return { gas: affordable, leastPremium };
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
	// This node's fee limit may be lower than the signer's was. A higher premium is no use if the base fee can then soon
	// exceed the fee cap.
	const losesHeadroom = gas.feeCap < before.feeCap && gas.feeCap < 2n * view.baseFee;
	const paysProducerMore = tipOf(view, gas) > tipOf(view, before);
	if (losesHeadroom || !paysProducerMore) return null;
	if (isCapLow && gas.feeCap > before.feeCap) return { gas, why: 'fee-too-low' };
	return isRaised ? { gas, why: 'outbid' } : null;
}

/** The base fee falls by at most an eighth per epoch. True if the fee cap would cover it after such a fall. */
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

/** Doubles the premium in each round, and offers at least a quarter more than the market, up to a ceiling. */
function raisedPremium(view: ChainView, { limit, premium }: Gas, close: number, rounds: number): bigint {
	const market = view.marketPremium ?? 0n;
	const doubled = premium << BigInt(rounds);
	const raised = max(doubled, (market * 5n) / 4n);
	const blind = blindPremium(view, limit);
	// If the market is unknown, a high fee is better than a miss. Doubling a low premium would take too many epochs.
	if (view.marketPremium === undefined && isUrgent(view.epoch, close)) return max(raised, blind);
	// A message that outbids the market and still waits is not being relayed, and no premium helps it.
	const ceiling = max(blind, MARKET_MULTIPLE * market);
	return max(premium, min(raised, ceiling));
}

/**
 * The highest premium that needs no evidence of competition: 0.01 FIL in total, and at most a tenth of the fee limit.
 */
function blindPremium({ sender: { maxFee } }: ChainView, gasLimit: number): bigint {
	const most = limits.blindPremiumAttoFil;
	const total = maxFee === undefined ? most : min(most, maxFee / BLIND_LIMIT_DIVISOR);
	return total / BigInt(gasLimit);
}

/**
 * Lotus's mpool requires 1.1 times the replaced premium, and its own replacements pay 1.25. One more attoFIL covers
 * rounding.
 */
export function replacingPremium(premium: bigint): bigint {
	return (premium * 5n + 3n) / 4n + 1n;
}

/** The lowest premium that replaces the other messages at the nonce. */
export function leastPremiumAt(state: Uses<'chain' | 'messages'>, address: string, nonce: number): bigint {
	// Ignore messages with a bad signature: they cannot be in the mpool.
	const signed = messagesFrom(state, address).filter(
		(message) => message.nonce === nonce && message.signatureCheck === 'passed',
	);
	const views = state.chain.views.values().filter(({ sender }) => sender.address === address);
	// A message for a closed deadline may be in no mpool, so it normally counts only if a view lists it. But once a live
	// or yielded message has tried this nonce, every known one counts: an mpool that no view shows may still hold it.
	const isRetry = signed.some((message) => isLive(message) || message.status.name === 'yielded');
	const known = signed
		.filter((message) => isRetry || views.some((view) => isInMpool(view, message)))
		.map(({ submission }) => submission.signed);
	const inMpool = views.flatMap(({ sender }) => sender.pool ?? []).map((waiting) => waiting.signed);
	return [...known, ...inMpool]
		.filter(({ message }) => message.nonce === nonce)
		.reduce((least, { message }) => max(least, replacingPremium(message.gasPremium)), 0n);
}

/**
 * Fits fee caps to the operator's fee limit and the sender's balance. The mpool reserves gas limit times fee cap for
 * every pending message (Lotus `checkBalance`), and a usual cap is ten times the base fee. So the first proof of a
 * deadline could reserve a whole balance that would have paid for all of them.
 *
 * Invariant: gas limit times fee cap never exceeds the fee limit, nor what the sender's other messages leave of the
 * balance.
 *
 * Example: two proofs of 24 million gas are due, and the balance is 0.24 FIL. The first one is priced.
 *
 *     base fee     fee limit    fee cap        why
 *     1 nanoFIL    none         5 nanoFIL      half of the balance; the usual cap would reserve all of it
 *     1 nanoFIL    0.048 FIL    2 nanoFIL      the fee limit
 *     6 nanoFIL    none         7.5 nanoFIL    it exceeds its half to pay 1.25 times the base fee
 */

import { marketPrice, max, min } from '../../../domain/chain/fees.ts';
import type { Gas } from '../../../domain/chain/message.ts';
import { attoFil } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { ChainView } from '../../api.ts';
import { currentMessages, liveMessageOf, pendingMessages } from '../messages.ts';
import type { Message, Target, Uses } from '../state.ts';
import { carriesProof, isRecovery, recentOf } from '../targets.ts';

/** A proof that needs more gas than this is expensive. Any other is plain. */
const EXPENSIVE_GAS = 2 * limits.postGas;

type Budgeting = Uses<'roster' | 'partitions' | 'messages'>;

/** A message that is signed, or that could be. */
export interface Spending {
	readonly target: Target;
	readonly nonce: number;
	readonly gasLimit: number;
}

/** Roughly the highest base fee two epochs from now. It rises by at most 12.5% per epoch. */
export function projectedBaseFee({ baseFee }: ChainView): bigint {
	return (baseFee * 5n) / 4n;
}

/** True if the fee limit and the balance let the message pay `room` times what the last tipsets paid. */
export function paysMarket(state: Budgeting, view: ChainView, spending: Spending, room: bigint = 1n): boolean {
	const price = room * marketPrice(view);
	const cost = price * BigInt(spending.gasLimit);
	const allowed = allowance(state, view, spending, price);
	return allowed === null || allowed >= cost;
}

/** Lowers the fee cap, and with it the premium, to what the fee limit and the balance allow. */
export function fitToBudget(state: Budgeting, view: ChainView, target: Target, nonce: number, gas: Gas): Gas {
	const allowed = allowance(state, view, { target, nonce, gasLimit: gas.limit }, projectedBaseFee(view) + gas.premium);
	const feeCap = allowed === null ? gas.feeCap : min(gas.feeCap, max(0n, allowed) / BigInt(gas.limit));
	return { limit: gas.limit, feeCap: attoFil(feeCap), premium: attoFil(min(gas.premium, feeCap)) };
}

/**
 * The most that the message may reserve while gas costs `price`. Null if neither the limit nor the balance is known.
 */
function allowance(state: Budgeting, view: ChainView, spending: Spending, price: bigint): bigint | null {
	const { maxFee = null } = view.sender;
	const share = shareOfFunds(state, view, spending, price);
	if (share === null) return maxFee;
	return maxFee === null ? share : min(share, maxFee);
}

/** The part of the balance that the message may reserve. Null if the balance is unknown. */
function shareOfFunds(state: Budgeting, view: ChainView, spending: Spending, price: bigint): bigint | null {
	const { target, nonce } = spending;
	const funds = availableFunds(state, view, nonce);
	if (funds === null) return null;
	const others = BigInt(countUnfunded(state, view, target));
	let share = fairShare(spending, funds, others, price);
	const pending = pendingMessages(state, view);
	// If a recovery ahead gets stuck, a proof must be signed again at its nonce. That needs one more share.
	const recovery = pending.find((other) => !carriesProof(other) && other.nonce < nonce);
	if (recovery !== undefined) share = min(share, (funds + reservedBy(recovery)) / (others + 2n));
	// A replacement may keep what its nonce has reserved.
	const replaced = pending.find((other) => other.nonce === nonce);
	if (replaced !== undefined) share = max(share, min(funds, reservedBy(replaced)));
	return share;
}

/**
 * A proof shares the funds equally with the `others` that are due. It may exceed its share to pay the price, but an
 * expensive one leaves enough for plain ones. A recovery gets half of what the due proofs leave.
 */
function fairShare({ target, gasLimit }: Spending, funds: bigint, others: bigint, price: bigint): bigint {
	const surplus = funds - others * BigInt(limits.postGas) * price;
	if (isRecovery(target)) return surplus / 2n;
	const equalShare = funds / (others + 1n);
	const cost = BigInt(gasLimit) * price;
	const most = gasLimit > EXPENSIVE_GAS ? surplus : funds;
	return max(equalShare, min(cost, most));
}

/** The balance that other messages leave for the one at `nonce`. Null if the balance is unknown. */
function availableFunds(state: Uses<'messages'>, { sender, baseFee }: ChainView, nonce: number): bigint | null {
	if (sender.actor === undefined) return null;
	const own = currentMessages(state, sender.address).filter((other) => other.nonce < nonce || other.seenInMpool);
	const others = [...(sender.pool ?? []), ...own.map(({ submission }) => submission)];
	// Only one message per nonce can land. The mesh's comes last, so it is the one that counts.
	const byNonce = new Map(others.map(({ signed }) => [signed.message.nonce, signed.message]));
	let funds: bigint = sender.actor.balance;
	for (const [at, message] of byNonce) {
		if (at === nonce || at < sender.actor.nonce) continue;
		// A message in the head tipset reserves nothing, but the actor's balance does not show its cost yet.
		const isInHead = at < sender.nonce;
		const price = isInHead ? min(message.gasFeeCap, baseFee + message.gasPremium) : message.gasFeeCap;
		funds -= price * BigInt(message.gasLimit) + message.value;
	}
	return funds;
}

/** The miner's other due partitions that have no message in an mpool yet. */
function countUnfunded(state: Uses<'roster' | 'partitions' | 'messages'>, view: ChainView, target: Target): number {
	return recentOf(state, view).filter((partition) => {
		const { item, posted, localView } = partition;
		if (partition === target || item.close <= view.epoch || posted || localView !== 'agrees') return false;
		return liveMessageOf(state, partition)?.seenInMpool !== true;
	}).length;
}

/** True if the message reserves more than is left, for example after a withdrawal. No block can include it. */
export function exceedsBalance(state: Uses<'messages'>, view: ChainView, message: Message): boolean {
	const funds = availableFunds(state, view, message.nonce);
	return funds !== null && reservedBy(message) > funds;
}

function reservedBy({ submission }: Message): bigint {
	const { gasFeeCap, gasLimit } = submission.signed.message;
	return gasFeeCap * BigInt(gasLimit);
}

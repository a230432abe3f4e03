/**
 * Fits fee caps to the operator's fee limit and the sender's balance. The mpool reserves gas limit times fee cap for
 * every pending message (Lotus `checkBalance`), and an estimated cap is about ten times the base fee.
 */

import { marketPrice, max, min } from '../../domain/fees.ts';
import { attoFil } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { Gas } from '../../domain/message.ts';
import type { ChainView } from '../api.ts';
import { currentMessages, liveMessageOf, pendingMessages } from './messages.ts';
import type { Message, Target, Uses } from './state.ts';
import { carriesProof, isRecovery, recentOf } from './targets.ts';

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
	return (allowance(state, view, spending, price) ?? cost) >= cost;
}

/** Lowers the fee cap, and with it the premium, to what the fee limit and the balance allow. */
export function fitToBudget(state: Budgeting, view: ChainView, target: Target, nonce: number, gas: Gas): Gas {
	const allowed = allowance(state, view, { target, nonce, gasLimit: gas.limit }, projectedBaseFee(view) + gas.premium);
	const feeCap = allowed === null ? gas.feeCap : min(gas.feeCap, max(0n, allowed) / BigInt(gas.limit));
	return { limit: gas.limit, feeCap: attoFil(feeCap), premium: attoFil(min(gas.premium, feeCap)) };
}

/** The most that the message may reserve while gas costs `price`. Null if neither the limit nor the balance is known. */
function allowance(state: Budgeting, view: ChainView, spending: Spending, price: bigint): bigint | null {
	const { maxFee = null } = view.sender;
	const share = shareOfFunds(state, view, spending, price);
	return share === null || maxFee === null ? (share ?? maxFee) : min(share, maxFee);
}

/**
 * The due proofs share the funds equally. A proof may exceed its share to pay the price, but an expensive one leaves
 * enough for the plain ones. A recovery gets half of what the due proofs leave.
 */
function shareOfFunds(state: Budgeting, view: ChainView, spending: Spending, price: bigint): bigint | null {
	const { target, nonce, gasLimit } = spending;
	const funds = availableFunds(state, view, nonce);
	if (funds === null) return null;
	const others = BigInt(countUnfunded(state, view, target));
	const surplus = funds - others * BigInt(limits.postGas) * price;
	const needed = min(gasLimit > EXPENSIVE_GAS ? surplus : funds, BigInt(gasLimit) * price);
	const share = isRecovery(target) ? surplus / 2n : max(funds / (others + 1n), needed);
	const pending = pendingMessages(state, view);
	const recovery = pending.find((other) => !carriesProof(other) && other.nonce < nonce);
	// If the recovery ahead gets stuck, a proof must take its nonce. That needs one more share.
	const fair = recovery === undefined ? share : min(share, (funds + reservedBy(recovery)) / (others + 2n));
	// A replacement may keep what its nonce has reserved.
	const replaced = pending.find((other) => other.nonce === nonce);
	return replaced === undefined ? fair : max(fair, min(funds, reservedBy(replaced)));
}

/** The balance that other messages leave for the one at `nonce`. Null if the balance is unknown. */
function availableFunds(state: Uses<'messages'>, { sender, baseFee }: ChainView, nonce: number): bigint | null {
	if (sender.actor === undefined) return null;
	const own = currentMessages(state, sender.address).filter((other) => other.nonce < nonce || other.seenInMpool);
	const others = [...(sender.pool ?? []), ...own.map(({ submission }) => submission)];
	let funds: bigint = sender.actor.balance;
	for (const [at, message] of new Map(others.map(({ signed }) => [signed.message.nonce, signed.message]))) {
		if (at === nonce || at < sender.actor.nonce) continue;
		// A message in the head tipset reserves nothing, but the actor's balance does not show its cost yet.
		const price = at < sender.nonce ? min(message.gasFeeCap, baseFee + message.gasPremium) : message.gasFeeCap;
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

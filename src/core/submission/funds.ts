/**
 * Fits fee caps to the sender's balance. The mpool reserves gas limit times fee cap for every pending message (Lotus
 * `checkBalance`), and an estimated cap is about ten times the base fee.
 */

import { attoFil } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { Gas } from '../../domain/message.ts';
import type { ChainView } from '../api.ts';
import { projectedBaseFee } from './fees.ts';
import { currentMessages, liveMessageOf } from './messages.ts';
import type { Message, Target, Uses } from './state.ts';
import { carriesProof, isRecovery } from './targets.ts';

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

/**
 * Lowers the fee cap to the message's share of the funds. A proof may exceed its share to cover the base fee. A
 * recovery gets half of what the due proofs leave. Returns null if the funds do not cover the base fee.
 */
export function fitToBalance(
	state: Uses<'roster' | 'partitions' | 'messages'>,
	view: ChainView,
	target: Target,
	nonce: number,
	gas: Gas,
): Gas | null {
	const funds = availableFunds(state, view, nonce);
	if (funds === null) return gas;
	const limit = BigInt(gas.limit);
	const price = projectedBaseFee(view) + gas.premium;
	const others = BigInt(countUnfunded(state, view, target));
	let share = isRecovery(target)
		? (funds - others * BigInt(limits.postGas) * price) / 2n
		: max(funds / (others + 1n), min(funds, limit * price));
	const recovery = currentMessages(state, view.sender.address).find(
		(other) => !carriesProof(other) && other.nonce >= view.sender.nonce && other.nonce < nonce,
	);
	// If the recovery ahead gets stuck, a proof must take its nonce. That needs one more share.
	if (recovery !== undefined) share = min(share, (funds + reservedBy(recovery)) / (others + 2n));
	const feeCap = share / limit;
	if (feeCap >= gas.feeCap) return gas;
	if (feeCap <= view.baseFee) return null;
	return { limit: gas.limit, feeCap: attoFil(feeCap), premium: attoFil(min(gas.premium, feeCap)) };
}

/** The miner's other due partitions that have no message in an mpool yet. */
function countUnfunded(state: Uses<'roster' | 'partitions' | 'messages'>, view: ChainView, target: Target): number {
	return state.partitions.values().filter((partition) => {
		const { item, posted, localView } = partition;
		if (item.kind !== 'post' || item.close <= view.epoch || posted || localView !== 'agrees') return false;
		if (partition === target || item.miner !== view.miner) return false;
		return liveMessageOf(state, partition)?.seenInMpool !== true;
	}).length;
}

/** True if the message reserves more than is left, for example after a withdrawal. No block can include it. */
export function exceedsBalance(state: Uses<'messages'>, view: ChainView, message: Message): boolean {
	const funds = availableFunds(state, view, message.nonce);
	return funds !== null && reservedBy(message) > funds;
}

/**
 * True if the balance pays for a recovery and for its partitions' next proofs, which the chain then verifies. If such a
 * proof is unaffordable, the partition's healthy sectors become faulty too.
 */
export function affordsRecovery({ sender, baseFee }: ChainView, partitions: number, gas: Gas): boolean {
	const cost = BigInt(gas.limit + partitions * limits.verifiedPostGas) * (baseFee + gas.premium);
	return sender.actor === undefined || sender.actor.balance >= cost;
}

function reservedBy({ submission }: Message): bigint {
	const { gasFeeCap, gasLimit } = submission.signed.message;
	return gasFeeCap * BigInt(gasLimit);
}

function min(a: bigint, b: bigint): bigint {
	return a < b ? a : b;
}

function max(a: bigint, b: bigint): bigint {
	return a > b ? a : b;
}

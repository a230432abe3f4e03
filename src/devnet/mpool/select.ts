/**
 * Message selection. A sender's messages qualify in nonce order while the balance covers their fees. The highest reward
 * per gas goes first, up to the block gas limit. Source: Lotus `chain/messagepool/selection.go`, the greedy selection.
 *
 * Example: a sender's nonce 7 pays 1 per gas, and its nonce 8 pays 9 for as much gas. They form one chain that pays 5.
 */

import { min } from '../../domain/chain/fees.ts';
import type { Message } from '../../domain/chain/message.ts';
import { assert } from '../../domain/errors.ts';
import { resolve } from '../actor/apply.ts';
import type { StateTree } from '../actor/state.ts';
import { BLOCK_GAS_LIMIT } from '../chain/base-fee.ts';
import type { PendingMessage } from '../chain/chain.ts';
import { requiredFunds } from './mpool.ts';

/** A block producer pays three times the part of the base fee that a fee cap does not cover. */
const PENALTY_FACTOR = 3n;
/** Lotus does not relay a message whose fee cap is below a hundredth of the base fee. */
const RELAY_DIVISOR = 100n;

/** Consecutive messages of one sender, ranked together so that later ones can pay for a cheap one. */
interface MessageChain {
	readonly messages: readonly PendingMessage[];
	readonly gas: bigint;
	readonly reward: bigint;
}

/** With a `competingPremium`, a message chain must pay more than that per gas. */
export function selectMessages(
	pending: readonly PendingMessage[],
	world: StateTree,
	{ baseFee, competingPremium }: { readonly baseFee: bigint; readonly competingPremium: bigint | undefined },
): readonly PendingMessage[] {
	const senderOf = ({ signed }: PendingMessage): string | undefined => resolve(world, signed.message.from)?.key;
	const chains = [...Map.groupBy(pending, senderOf).entries()]
		.filter(([key]) => key !== undefined)
		.flatMap(([, messages]) => chainsOf(includable(messages, world, baseFee), baseFee))
		.filter(({ reward, gas }) => (competingPremium === undefined ? reward >= 0n : reward > competingPremium * gas))
		.sort(byReward);
	const selected: PendingMessage[] = [];
	const blockedSenders = new Set<string | undefined>();
	let gasLeft = BLOCK_GAS_LIMIT;
	for (const next of chains.flatMap(({ messages }) => messages)) {
		const { gasLimit } = next.signed.message;
		if (gasLimit > gasLeft) blockedSenders.add(senderOf(next));
		if (blockedSenders.has(senderOf(next))) continue;
		gasLeft -= gasLimit;
		selected.push(next);
	}
	return selected;
}

/** What the block producer earns. It is negative if the fee cap is below the base fee. */
function rewardOf({ gasLimit, gasPremium, gasFeeCap }: Message, baseFee: bigint): bigint {
	const reward = BigInt(gasLimit) * min(gasFeeCap - baseFee, gasPremium);
	return reward < 0n ? reward * PENALTY_FACTOR : reward;
}

/** Splits a sender's messages into chains of decreasing reward per gas, so that sorting keeps the nonce order. */
function chainsOf(queue: readonly PendingMessage[], baseFee: bigint): readonly MessageChain[] {
	const chains: MessageChain[] = [];
	for (const pooled of queue) {
		const { message } = pooled.signed;
		let last: MessageChain = { messages: [pooled], gas: BigInt(message.gasLimit), reward: rewardOf(message, baseFee) };
		// A chain absorbs the earlier ones that pay no more per gas, because it cannot land without them.
		for (let before = chains.at(-1); before !== undefined; before = chains.at(-1)) {
			if (byRewardPerGas(before, last) < 0) break;
			chains.pop();
			last = {
				messages: [...before.messages, ...last.messages],
				gas: before.gas + last.gas,
				reward: before.reward + last.reward,
			};
		}
		chains.push(last);
	}
	return chains;
}

/** Negative if `a` pays more per gas than `b`, so the best chain sorts first. */
function byRewardPerGas(a: MessageChain, b: MessageChain): number {
	return Math.sign(Number(b.reward * a.gas - a.reward * b.gas));
}

function byReward(a: MessageChain, b: MessageChain): number {
	const firstCid = ({ messages }: MessageChain): string => messages[0]?.cid ?? '';
	return byRewardPerGas(a, b) || Number(b.reward - a.reward) || (firstCid(a) < firstCid(b) ? -1 : 1);
}

/** One sender's messages, up to the first that follows a nonce gap, exceeds the balance, or would not be relayed. */
function includable(messages: readonly PendingMessage[], world: StateTree, baseFee: bigint): PendingMessage[] {
	const account = resolve(world, messages[0]?.signed.message.from ?? '');
	assert(account !== undefined, 'the sender was resolved before');
	const queue: PendingMessage[] = [];
	let balanceLeft = account.balance;
	for (const pooled of messages.toSorted((a, b) => a.signed.message.nonce - b.signed.message.nonce)) {
		const { message } = pooled.signed;
		balanceLeft -= requiredFunds(message);
		if (message.nonce !== account.nonce + queue.length || balanceLeft < 0n) break;
		if (message.gasFeeCap < baseFee / RELAY_DIVISOR) break;
		queue.push(pooled);
		balanceLeft -= message.value;
	}
	return queue;
}

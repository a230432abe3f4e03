/**
 * Message selection. A sender's messages qualify in nonce order while the fee cap covers the base fee and the balance
 * covers the fee. The highest reward per gas goes first, up to the block gas limit.
 */
import { assert } from '../../domain/errors.ts';
import { resolve } from '../actor/apply.ts';
import type { StateTree } from '../actor/state.ts';
import { BLOCK_GAS_LIMIT } from '../chain/base-fee.ts';
import type { PendingMessage } from '../chain/chain.ts';
import { requiredFunds } from './mpool.ts';

/**
 * Consecutive messages of one sender, ranked together so that later ones can pay for a cheap one (Lotus
 * `chain/messagepool/selection.go`).
 */
interface MessageChain {
	readonly messages: readonly PendingMessage[];
	readonly gas: bigint;
	readonly reward: bigint;
}

export function selectMessages(
	pending: readonly PendingMessage[],
	world: StateTree,
	baseFee: bigint,
): readonly PendingMessage[] {
	const chains = [...Map.groupBy(pending, ({ signed }) => resolve(world, signed.message.from)?.key).entries()]
		.filter(([key]) => key !== undefined)
		.flatMap(([, messages]) => chainsOf(includable(messages, world, baseFee), baseFee))
		.sort(byReward);
	const selected: PendingMessage[] = [];
	let gas = 0;
	for (const next of chains.flatMap(({ messages }) => messages)) {
		gas += next.signed.message.gasLimit;
		if (gas > BLOCK_GAS_LIMIT) break;
		selected.push(next);
	}
	return selected;
}

/** Splits a sender's messages into chains of decreasing reward per gas, so that sorting keeps the nonce order. */
function chainsOf(queue: readonly PendingMessage[], baseFee: bigint): readonly MessageChain[] {
	const chains: MessageChain[] = [];
	for (const pooled of queue) {
		const { gasLimit, gasPremium, gasFeeCap } = pooled.signed.message;
		const left = gasFeeCap - baseFee;
		const gas = BigInt(gasLimit);
		let last: MessageChain = { messages: [pooled], gas, reward: gas * (left < gasPremium ? left : gasPremium) };
		for (let before = chains.at(-1); before !== undefined && paysLess(before, last) >= 0; before = chains.at(-1)) {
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

/** Positive if `a` pays less per gas than `b`. */
function paysLess(a: MessageChain, b: MessageChain): number {
	const difference = b.reward * a.gas - a.reward * b.gas;
	return difference === 0n ? 0 : difference > 0n ? 1 : -1;
}

function byReward(a: MessageChain, b: MessageChain): number {
	return paysLess(a, b) || ((a.messages[0]?.cid ?? '') < (b.messages[0]?.cid ?? '') ? -1 : 1);
}

function includable(messages: readonly PendingMessage[], world: StateTree, baseFee: bigint): PendingMessage[] {
	const account = resolve(world, messages[0]?.signed.message.from ?? '');
	assert(account !== undefined, 'the sender was resolved before');
	const queue: PendingMessage[] = [];
	let left = account.balance;
	for (const pooled of messages.toSorted((a, b) => a.signed.message.nonce - b.signed.message.nonce)) {
		const { message } = pooled.signed;
		left -= requiredFunds(message);
		if (message.nonce !== account.nonce + queue.length || message.gasFeeCap < baseFee || left < 0n) break;
		queue.push(pooled);
		left -= message.value;
	}
	return queue;
}

/** A result with skips is held in the hope of a better one. These rules end that wait when fees make it dangerous. */

import { findShortfall, min } from '../../domain/fees.ts';
import { limits } from '../../domain/limits.ts';
import type { ChainView } from '../api.ts';
import { type Partition, partitionsOf } from '../deadlines/index.ts';
import { type Hold, holdOf } from '../proofs/index.ts';
import { gasAtStake } from './fallback.ts';
import { firstSeen, pendingMessages } from './messages.ts';
import { progressOf, type Uses } from './state.ts';

/** The hold on the partition's best result, as far as this node's view shows the fees. */
export function currentHold(
	state: Uses<
		| 'roster'
		| 'extensions'
		| 'manifests'
		| 'holdings'
		| 'refusals'
		| 'results'
		| 'objections'
		| 'submissions'
		| 'messages'
	>,
	view: ChainView | undefined,
	partition: Partition,
): Hold | null {
	const hold = holdOf(state, partition, view !== undefined && isLandingSlow(state, view));
	return hold === null || (view !== undefined && isPriceEscaping(state, view, partition)) ? null : hold;
}

/**
 * True if the base fee has begun to rise, and twice the present price would leave the held proof unpaid.
 * The base fee can double in 6 epochs. Before any rise, the budget must pay half as much base fee again, because
 * noticing a rise and landing take three epochs.
 */
export function isPriceEscaping(
	state: Uses<'manifests' | 'results' | 'submissions' | 'messages'>,
	view: ChainView,
	partition: Partition,
): boolean {
	const lowest = state.submissions.get(partition.item.id)?.lowestBaseFee ?? view.baseFee;
	const gas = gasAtStake(state, view, partition);
	const isRising = view.baseFee >= lowest + lowest / 8n;
	const prices = isRising ? view : { ...view, baseFee: (view.baseFee * 3n) / 2n };
	return findShortfall({ what: 'the proof', gas, room: isRising ? limits.feeRoom : 1n }, prices, view.sender) !== null;
}

export function noteBaseFee(state: Uses<'partitions' | 'submissions'>, { miner, epoch, baseFee }: ChainView): void {
	for (const partition of partitionsOf(state, miner)) {
		if (partition.item.close <= epoch) continue;
		const progress = progressOf(state, partition);
		progress.lowestBaseFee = min(progress.lowestBaseFee ?? baseFee, baseFee);
	}
}

/** True if the sender's next message has waited longer than a turn, in which a message normally lands. */
function isLandingSlow(state: Uses<'messages'>, view: ChainView): boolean {
	const [first] = pendingMessages(state, view);
	return first !== undefined && view.epoch - firstSeen(state, first) > limits.turnEpochs;
}

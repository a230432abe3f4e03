/** Finds the proofs that do not exist yet, but need no operator. They hold back a page, so every doubt counts against them. */

import type { WorkId } from '../../domain/ids.ts';
import { type Partition, recentPartitions } from '../deadlines/index.ts';
import { latePartitions } from './late-partitions.ts';
import type { LeasesContext } from './state.ts';
import { incompleteWorks, isBeingProven, unprovenPartitions } from './unproven.ts';

/** The partitions that close by `lastClose`, and that healthy slots will prove before the safety margin. */
export function timelyProofs(state: LeasesContext, lastClose: number): readonly WorkId[] {
	const queue = unprovenPartitions(state, recentPartitions(state));
	const closing = queue.filter(({ item }) => item.kind === 'post' && item.close <= lastClose);
	const running = closing.filter((partition) => isBeingProven(state, partition));
	if (running.length === 0) return [];
	// If the slots are idle or have moved on to a later deadline, the partition waits for something other than a slot.
	const isQueueMoving = ({ item }: Partition): boolean => running.some((other) => other.item.close <= item.close);
	const late = new Set(latePartitions(state, queue, 'wary').map(({ partition }) => partition));
	const incomplete = incompleteWorks(state);
	return closing
		.filter((partition) => isQueueMoving(partition) && !late.has(partition) && !incomplete.has(partition.item.id))
		.map(({ item }) => item.id);
}

/**
 * Finds the proofs that do not exist yet, but that healthy slots will finish in time. Monitoring does not page the
 * operator for them, and standby mode counts on them. A wrong answer would hide a real danger, so an uncertain proof is
 * left out.
 *
 * A proof counts only if all of these hold:
 * 1. The queue is moving: a proof with the same or an earlier close is running.
 * 2. The proof ends in time even without the unreliable slots, which the `wary` outlook leaves out.
 * 3. The partition does not wait for missing sectors.
 */

import type { WorkId } from '../../../domain/ids.ts';
import { type Partition, recentPartitions } from '../../deadlines/index.ts';
import type { LeasesContext } from '../state.ts';
import { latePartitions } from './late-partitions.ts';
import { meshSlots } from './mesh-slots.ts';
import { incompleteWorks, isBeingProven, isGathered, unprovenPartitions } from './unproven.ts';

/** The partitions that close by `lastClose`, and that healthy slots will prove before the safety margin. */
export function timelyProofs(state: LeasesContext, lastClose: number): readonly WorkId[] {
	const queue = unprovenPartitions(state, recentPartitions(state));
	const closing = queue.filter(({ item }) => item.kind === 'post' && item.close <= lastClose);
	if (closing.length === 0) return [];
	// A lease can be slow by this node's time, and still be on schedule by that of its own prover.
	const onSchedule = new Set(meshSlots(state, 'wary').map((slot) => slot.running?.partition));
	const running = closing.filter((partition) => onSchedule.has(partition) || isBeingProven(state, partition));
	if (running.length === 0) return [];
	// If the slots are idle or have moved on to a later deadline, the partition waits for something other than a slot.
	const isQueueMoving = ({ item }: Partition): boolean => running.some((other) => other.item.close <= item.close);
	const late = new Set(latePartitions(state, queue, 'wary').map(({ partition }) => partition));
	const incomplete = incompleteWorks(state);
	const lacksSectors = (partition: Partition): boolean =>
		incomplete.has(partition.item.id) && !isGathered(state, partition);
	return closing
		.filter((partition) => isQueueMoving(partition) && !late.has(partition) && !lacksSectors(partition))
		.map(({ item }) => item.id);
}

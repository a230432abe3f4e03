/**
 * Predicts when each unproven partition will have its proof, and so which ones will be late. A reserve slot takes those,
 * for example. `fitProofs` (slots/fit.ts) does the scheduling. This file describes the partitions and the mesh's slots
 * to it, including the proofs that are already running. All times are in milliseconds from now.
 *
 * Example: a slot needs 10 minutes per proof, and is 4 minutes into the first of three. They end after 6, 16 and 26
 * minutes. If the safety margin begins in 20, the third is late.
 */

import { limits } from '../../../domain/limits.ts';
import { type Partition, timeLeftMs } from '../../deadlines/index.ts';
import { shortEpochMs } from '../../runtime/index.ts';
import { fitProofs, nodeProofMs } from '../../slots/index.ts';
import type { LeasesContext } from '../state.ts';
import { busyMs, type MeshSlot, meshSlots, type Outlook } from './mesh-slots.ts';

export interface PartitionEnd {
	readonly partition: Partition;
	/** When an ordinary slot would finish it, from now. Infinity if none accepts it. */
	readonly endMs: number;
}

/** The partitions that the ordinary slots cannot finish before the safety margin. */
export function latePartitions(
	state: LeasesContext,
	partitions: readonly Partition[],
	outlook: Outlook,
): readonly PartitionEnd[] {
	return endTimes(state, partitions, meshSlots(state, outlook)).filter(
		({ partition, endMs }) => endMs > timeLeftMs(state, partition),
	);
}

/** Pass the partitions in the order in which they are proven. */
function endTimes(
	state: LeasesContext,
	partitions: readonly Partition[],
	slots: readonly MeshSlot[],
): readonly PartitionEnd[] {
	const epochMs = shortEpochMs(state.clock);
	const slotsByPartition = Map.groupBy(slots, ({ running }) => running?.partition);
	const demands = partitions.map((partition) => {
		const leftMs = timeLeftMs(state, partition);
		// Infinity if no slot is proving the partition.
		const runningEndMs = Math.min(...(slotsByPartition.get(partition) ?? []).map(busyMs));
		// A partition whose running proof ends in time needs no further one. If that proof is late, another slot may
		// overtake it. That second attempt stops when the first one ends.
		const proofs = runningEndMs <= leftMs ? 0 : 1;
		const closeMs = Math.min(runningEndMs, leftMs + limits.marginEpochs * epochMs);
		return { partition, runningEndMs, proofs, startMs: 0, closeMs };
	});
	const supply = slots.map((slot) => ({
		busyMs: busyMs(slot),
		proofMs: ({ partition }: (typeof demands)[number]) => (slot.accepts(partition) ? slot.proofMs(partition) : null),
	}));
	return [...fitProofs(demands, supply, epochMs)].map(([{ partition, proofs, runningEndMs }, fit]) => ({
		partition,
		endMs: proofs === 0 ? runningEndMs : Math.min(runningEndMs, fit.endMs ?? Infinity),
	}));
}

/**
 * The time for a number of proofs like that of `partition`. A slot counts as free, unless it is one of `busy`. Without
 * any slot, we assume that one will return.
 */
export function provingMs(
	state: LeasesContext,
	slots: readonly MeshSlot[],
	partition: Partition,
	proofs: number,
	busy: readonly MeshSlot[] = [],
): number {
	const supply = slots.map((slot) => ({
		busyMs: busy.includes(slot) ? busyMs(slot) : 0,
		proofMs: () => slot.proofMs(partition),
	}));
	const [placed] = fitProofs([{ proofs, startMs: 0, closeMs: Infinity }], supply, 0);
	return placed?.[1].endMs ?? proofs * nodeProofMs(state, partition);
}

/**
 * Predicts when the mesh will finish the proofs that the miner software has requested, with all the other work that
 * shares the slots. If that is too late, the deadline is handed back (node/proving/requests/hand-back.ts), and the
 * software starts again with its own prover. That discards the mesh's work, so every doubt counts in favour of the
 * mesh.
 */

import type { NodeId, WorkId } from '../../../domain/ids.ts';
import { type Partition, recentPartitions } from '../../deadlines/index.ts';
import { endTimes } from '../planning/late-partitions.ts';
import { type MeshSlot, meshSlots } from '../planning/mesh-slots.ts';
import { incompleteWorks, unprovenPartitions } from '../planning/unproven.ts';
import type { LeasesContext } from '../state.ts';

/** A running proof as the requester has observed it. A prover's usual time does not show that it has just become slow. */
export interface Pace {
	readonly holder: NodeId;
	readonly work: WorkId;
	readonly permille: number;
	/** The time of a whole proof at its present rate. Absent until that is measured. */
	readonly paceMs?: number;
}

/** Leaves out the requests that no slot accepts, because a prover may only be restarting. */
export function requestsEndMs(state: LeasesContext, works: readonly WorkId[], paces: readonly Pace[]): number {
	const wanted = new Set(works.flatMap((work) => state.partitions.get(work) ?? []).map(proofInputsOf));
	// A partition that waits for its sectors takes no slot.
	const incomplete = incompleteWorks(state);
	const queue = unprovenPartitions(state, recentPartitions(state)).filter(
		(partition) => wanted.has(proofInputsOf(partition)) || !incomplete.has(partition.item.id),
	);
	// In standby mode the mesh's own proof also answers the request, so the two count once.
	const isRunning = ({ item }: Partition): boolean => paces.some(({ work }) => work === item.id);
	const duplicates = [...Map.groupBy(queue, proofInputsOf).values()];
	const distinct = duplicates.flatMap((group) => group.find(isRunning) ?? group.slice(0, 1));
	const ends = endTimes(state, distinct, pacedSlots(state, paces));
	const requestEnds = ends.filter(({ partition }) => wanted.has(proofInputsOf(partition)));
	return Math.max(0, ...requestEnds.map(({ endMs }) => endMs).filter(Number.isFinite));
}

/** Identifies what is proven. One proof serves all partitions with the same value. */
function proofInputsOf({ item }: Partition): string {
	return `${item.miner}/${item.randomness}/${item.sectorRoot}`;
}

/** A measured pace replaces the usual time of its slot. A reserve slot counts once it has shown its pace. */
function pacedSlots(state: LeasesContext, paces: readonly Pace[]): readonly MeshSlot[] {
	const slots = new Set(meshSlots(state, 'hopeful'));
	for (const { holder, work, permille, paceMs } of paces) {
		const partition = state.partitions.get(work);
		if (paceMs === undefined || partition === undefined) continue;
		const plannedSlot = slots.values().find((slot) => slot.holder === holder && slot.running?.partition === partition);
		if (plannedSlot !== undefined) slots.delete(plannedSlot);
		slots.add({
			holder,
			accepts: (other) => plannedSlot?.accepts(other) ?? true,
			proofMs: (other) =>
				plannedSlot === undefined || other.item.proofType === partition.item.proofType
					? paceMs
					: plannedSlot.proofMs(other),
			running: { partition, elapsedMs: Math.floor((paceMs * permille) / 1_000) },
		});
	}
	return [...slots];
}

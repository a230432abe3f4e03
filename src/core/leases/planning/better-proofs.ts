/**
 * When skipped sectors return, their partition is proven again. This file decides whether there is time for that.
 *
 * Invariant: a better proof starts only if the unproven partitions still fit after it. Losing one of those costs all its
 * sectors, and the held proof costs only the skipped ones.
 *
 * Example: the one slot needs 10 epochs per proof, and an unproven partition must start by 142. A better proof may start
 * until 132.
 */

import { limits } from '../../../domain/limits.ts';
import { isClosed, type Partition, tierOf } from '../../deadlines/index.ts';
import { bestResult, isReopened } from '../../proofs/index.ts';
import { closesBeforeAnyProof } from '../../slots/index.ts';
import { hasNothingToProve } from '../gathering/gather-sources.ts';
import { isQueued, releaseJob } from '../jobs.ts';
import { isSlow, liveLeases } from '../peers/expiry.ts';
import type { LeasesContext } from '../state.ts';
import { type Load, mustStart, neededMs } from './load.ts';
import { slotAccepts } from './mesh-slots.ts';
import { isBeingProven, needsProof } from './unproven.ts';

/**
 * True if the unproven partition would still end in time if the better proofs went first. Other provers decide at the
 * same moment, so this allows for every reopened partition that could get a slot.
 */
export function fitsAfterBetterProofs(state: LeasesContext, partition: Partition, load: Load): boolean {
	load.reopened ??= load.partitions.filter(
		(other) => isReopened(state, other) && !other.posted && !isClosed(state, other),
	).length;
	const ms = neededMs(state, partition, load, Math.max(1, load.reopened));
	return !mustStart(state, partition, ms, limits.marginEpochs);
}

/** True if a better proof of `reopened` would make a partition late that waits for this node. */
export function delaysUnproven(state: LeasesContext, reopened: Partition, load: Load): boolean {
	// Only partitions that matter at least as much count (`tierOf`). So the answer can be cached by tier.
	const tier = Number(reopened.postponed !== null);
	load.tight[tier] ??= load.partitions.some(
		(other) =>
			waitsForThisNode(state, other) && tierOf(state, other) <= tier && !fitsAfterBetterProofs(state, other, load),
	);
	return load.tight[tier];
}

/** True if this node could prove the unproven partition, and nobody is making progress on it. */
function waitsForThisNode(state: LeasesContext, partition: Partition): boolean {
	return (
		needsProof(state, partition) &&
		!isBeingProven(state, partition) &&
		liveLeases(state, partition).every((peerLease) => isSlow(state, partition, peerLease)) &&
		!hasNothingToProve(state, partition) &&
		state.slots.names.some((name) => slotAccepts(state, name, partition))
	);
}

/** Releases queued jobs that would only improve a result, if they are too late or unproven partitions need the time. */
export function releaseImprovements(state: LeasesContext, load: Load): void {
	for (const job of [...state.jobs.values()].filter(isQueued)) {
		const partition = state.partitions.get(job.work);
		if (partition === undefined || bestResult(state, partition) === null) continue;
		if (closesBeforeAnyProof(state, partition)) releaseJob(state, job.work, 'withdrawn', 'too-late');
		else if (delaysUnproven(state, partition, load)) releaseJob(state, job.work, 'withdrawn', 'unproven-first');
	}
}

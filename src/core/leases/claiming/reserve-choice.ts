/**
 * Chooses which late partition a reserve slot takes (see reserve.ts). A slot is timed once the duration of its proofs
 * has been measured. Until then, we assume that it is fast enough, and that it has no time to spare.
 *
 * Invariant: a timed reserve slot takes a partition only if it would end in time, and before the other slots would.
 */

import { type Partition, timeLeftMs } from '../../deadlines/index.ts';
import { isReached, longEpochMs } from '../../runtime/index.ts';
import {
	eligibleReserves,
	evenChanceMs,
	hasFailedLast,
	hasFailedRetry,
	isInTime,
	isTimed,
	measuredMs,
	nodeProofMs,
} from '../../slots/index.ts';
import type { PartitionEnd } from '../planning/late-partitions.ts';
import type { Load } from '../planning/load.ts';
import { isSlotStalled } from '../planning/running-proofs.ts';
import type { LeasesContext } from '../state.ts';
import { mayTakeInReserve } from './eligibility.ts';

/** The latest start of a reserve slot allows this long for `limits.reserveWaitEpochs` and for gathering. */
const RESERVE_LEAD_EPOCHS = 3;
/** Slots that fail or hang get this many proof times to recover: enough to detect a hang and retry once. */
const RESERVE_PATIENCE_PROOFS = 4;

/**
 * Of the partitions that the slot can save, takes one of the deadline that closes first. Within that deadline it takes
 * the last one, because the ordinary slots work from the front.
 */
export function choosePartition(
	state: LeasesContext,
	slot: string,
	late: readonly PartitionEnd[],
	load: Load,
): Partition | undefined {
	const candidates = late.filter(({ partition, endMs }) => {
		if (!eligibleReserves(state, partition).includes(slot)) return false;
		// If no ordinary slot accepts the partition, even a 50% chance of finishing in time is worth the attempt.
		const estimateMs = endMs === Infinity ? evenChanceMs : measuredMs;
		const proofMs = estimateMs(state, partition.item.proofType, slot) ?? 0;
		if (!mayReplaceJob(state, partition, slot)) return false;
		return proofMs < endMs && isInTime(state, partition, proofMs) && mayTakeInReserve(state, partition, load);
	});
	const firstClose = candidates[0]?.partition.item.close;
	return candidates.findLast(({ partition }) => partition.item.close === firstClose)?.partition;
}

/**
 * The partitions that should wait no longer for a failing or hung slot to recover. The wait lasts a few proof times
 * from `lateSince`. It ends sooner if the reserve slots must start now to finish in time.
 *
 * Example: one reserve slot needs 10 minutes per proof, and two partitions are late. The second one needs two rounds,
 * so it stops waiting when 20 minutes and the lead are left.
 */
export function unableToWait(
	state: LeasesContext,
	slot: string,
	late: readonly PartitionEnd[],
	lateSince: number,
): readonly PartitionEnd[] {
	const leadMs = RESERVE_LEAD_EPOCHS * longEpochMs(state.clock);
	return late.filter(({ partition }, position) => {
		if (isReached(state, lateSince + RESERVE_PATIENCE_PROOFS * nodeProofMs(state, partition))) return true;
		const proofMs = measuredMs(state, partition.item.proofType, slot);
		if (proofMs === undefined) return true;
		const leftMs = timeLeftMs(state, partition);
		const roundsNeeded = Math.ceil((position + 1) / state.slots.reserves.length);
		const roundsThatFit = Math.floor(leftMs / proofMs);
		return leftMs <= Math.max(1, Math.min(roundsNeeded, roundsThatFit)) * proofMs + leadMs;
	});
}

/**
 * An ordinary slot of this node may already have the partition, and loses its work if the reserve slot takes it. A
 * reserve slot that is untimed, or whose latest proof failed, may be no better. So it replaces only a slot that has
 * stopped working.
 */
function mayReplaceJob(state: LeasesContext, partition: Partition, reserve: string): boolean {
	const job = state.jobs.get(partition.item.id);
	const isReserveReliable = isTimed(state, partition, reserve) && !hasFailedLast(state, reserve);
	if (job === undefined || isReserveReliable) return true;
	return job.slot !== null && (hasFailedRetry(state, job.slot) || isSlotStalled(state, job.slot));
}

/**
 * Says which partitions still need time in a slot.
 *
 * The planning rules count these to predict whether the slots suffice. Each function narrows the one before:
 *
 *     needsProof             the partition is due, and has no result yet
 *     needsSlot              its proof has not been computed yet either
 *     uncoveredPartitions    no reserve slot takes care of it
 */

import type { WorkId } from '../../../domain/ids.ts';
import { isClosed, isConfirmed, manifestOf, type Partition, urgency, whyNotDue } from '../../deadlines/index.ts';
import { bestResult } from '../../proofs/index.ts';
import { isQueued } from '../jobs.ts';
import { isReserveOnTime, isSlow, liveLeases } from '../peers/expiry.ts';
import { yieldsToRequests } from '../requests/requests.ts';
import type { LeasesContext, Uses } from '../state.ts';

/** Excludes partitions that nobody will prove now, so that they do not rush the others. */
export function needsProof(state: LeasesContext, partition: Partition): boolean {
	if (partition.item.kind === 'dry' || bestResult(state, partition) !== null || partition.posted) return false;
	if (isClosed(state, partition) || yieldsToRequests(state, partition)) return false;
	if (whyNotDue(state, partition) !== null) return false;
	// A single chain node may announce a partition that does not exist. It counts once its list of sectors has arrived.
	return isConfirmed(state, partition) || manifestOf(state, partition) !== null;
}

/** The partitions that some prover last released for lack of sectors. More slots would not help them. */
export function incompleteWorks(state: Uses<'peers' | 'released'>): ReadonlySet<WorkId> {
	const ended = [state.released, ...state.peers.values().map(({ record }) => record?.envelope.body.ended ?? [])];
	return new Set(ended.flat().flatMap(({ work, reason }) => (reason === 'incomplete' ? [work] : [])));
}

/** True if some prover waits for no more sectors of the partition. */
export function isGathered(state: LeasesContext, partition: Partition): boolean {
	const ownJob = state.jobs.get(partition.item.id);
	const hasPeerGathered = liveLeases(state, partition).some(({ lease }) => lease.phase !== 'gather');
	return hasPeerGathered || (ownJob !== undefined && ownJob.phase !== 'gather');
}

/** True if this node is proving the partition, or a peer is and is not slow, or its reserve slot is on time. */
export function isBeingProven(state: LeasesContext, partition: Partition): boolean {
	const job = state.jobs.get(partition.item.id);
	if (job !== undefined && !isQueued(job)) return true;
	const proving = liveLeases(state, partition).filter(({ lease }) => lease.phase === 'prove');
	return proving.some((lease) => !isSlow(state, partition, lease) || isReserveOnTime(state, partition, lease));
}

export function needsSlot(state: LeasesContext, partition: Partition): boolean {
	return needsProof(state, partition) && !isBeingVerified(state, partition);
}

/** True if the proof has left its slot, and its prover is verifying it. It needs no further time in a slot. */
function isBeingVerified(state: LeasesContext, partition: Partition): boolean {
	if (state.jobs.get(partition.item.id)?.phase === 'verify') return true;
	return liveLeases(state, partition).some((held) => held.lease.phase === 'verify' && !isSlow(state, partition, held));
}

/** The partitions that still need time in a slot, by urgency. Of equal ones, those with a lease come first. */
export function unprovenPartitions(state: LeasesContext, partitions: readonly Partition[]): readonly Partition[] {
	const leased = ({ item }: Partition): number => Number(state.jobs.has(item.id) || state.peerLeases.has(item.id));
	return partitions
		.filter((partition) => needsSlot(state, partition))
		.sort((a, b) => urgency(state, a) - urgency(state, b) || leased(b) - leased(a));
}

/** Those of `unprovenPartitions` that no reserve slot covers. */
export function uncoveredPartitions(state: LeasesContext, partitions: readonly Partition[]): readonly Partition[] {
	const isCovered = (partition: Partition): boolean => {
		const job = state.jobs.get(partition.item.id);
		if (job !== undefined && job.reserve !== null) return true;
		return liveLeases(state, partition).some((held) => isReserveOnTime(state, partition, held));
	};
	return unprovenPartitions(state, partitions).filter((partition) => !isCovered(partition));
}

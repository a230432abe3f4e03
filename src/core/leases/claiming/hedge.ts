/**
 * Starts backup proofs in idle slots. The mesh wants one copy of a proof, two from the point of no return, and later
 * three. A slow lease does not count as a copy.
 *
 * A partition that is only queued at a busy peer comes first, and is taken over. The earliest close comes next. Provers
 * start in rank order, so that they do not all pick the same partition.
 *
 * Example: T is 10 epochs, so the point of no return is 152 - 16 = 136. If p1 is still proving then, p2 starts a second
 * copy. p3 starts a third at 140.
 */

import type { WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { type Partition, whyNotDue } from '../../deadlines/index.ts';
import { isPresent, ranking, scaleByHealth } from '../../membership/index.ts';
import { isReached } from '../../runtime/index.ts';
import { eligibleSlots, ownCapacity, pastNoReturn, slotProofMs } from '../../slots/index.ts';
import { countCopies } from '../peers/copies.ts';
import { hasProofOnPace, liveLeases } from '../peers/expiry.ts';
import { freeSlots } from '../peers/peer-leases.ts';
import type { Load } from '../planning/load.ts';
import { pickSlot } from '../proving/assign-slots.ts';
import { releaseExpendable } from '../proving/preemption.ts';
import { claimOf, type LeasesContext } from '../state.ts';
import { canProve, competingJobs, countDueJobs } from './capacity.ts';
import { acquireLease } from './claim.ts';
import { whyNotClaim } from './eligibility.ts';
import { queuedAt } from './queued.ts';

/** The third copy starts this many tenths of T after the point of no return. */
const THIRD_COPY_TENTHS = 4;

/** Returns true if this node took a lease. */
export function hedgePartitions(state: LeasesContext, partitions: readonly Partition[], load: Load): boolean {
	const isUnfiltered = state.config.slotFilters.length === 0;
	if (isUnfiltered && countDueJobs(state) >= ownCapacity(state)) return false;
	let hedged = false;
	const candidates = partitions.flatMap((partition) => {
		if (partition.item.kind === 'dry' || whyNotDue(state, partition) !== null) return [];
		const leases = liveLeases(state, partition);
		return { partition, leases, busyPeer: queuedAt(state, partition, load, leases) };
	});
	candidates.sort(
		(a, b) =>
			Number(a.busyPeer === null) - Number(b.busyPeer === null) ||
			a.partition.item.close - b.partition.item.close ||
			Number(hasProofOnPace(state, a.partition)) - Number(hasProofOnPace(state, b.partition)),
	);
	for (const { partition, leases, busyPeer } of candidates) {
		const copies = busyPeer === null ? countCopies(state, partition, load, leases) : 0;
		const missing = leases.length === 0 ? 0 : copiesWanted(state, partition, load) - copies;
		const claim = claimOf(state, partition);
		if (missing <= 0 || whyNotClaim(state, partition, load) !== null) {
			claim.hedgeAt = null;
			continue;
		}
		if (isFull(state, partition)) continue;
		claim.hedgeAt ??= state.now;
		const holders = new Set(leases.map(({ node }) => node));
		const order = ranking(state, partition.item.id, 'prover', partition.item.miner);
		const idle = order.filter(
			(id) =>
				!holders.has(id) &&
				isPresent(state, id) &&
				(id === state.config.self || freeSlots(state, id) > 0) &&
				canProve(state, id, partition),
		);
		const rank = idle.indexOf(state.config.self);
		// As many provers as there are missing copies start at once. Each further rank waits one more step.
		const steps = Math.max(0, rank - missing + 1);
		if (rank < 0 || !isReached(state, claim.hedgeAt + steps * scaleByHealth(state, limits.rankStepMs))) continue;
		releaseExpendable(state, partition);
		// The queued lease yields to an ordinary lease with a higher term, but not to a backup.
		acquireLease(state, partition, busyPeer === null, busyPeer);
		hedged = true;
	}
	return hedged;
}

/** True if real jobs need every eligible slot, or another lease would exceed this node's quota. */
function isFull(state: LeasesContext, partition: Partition): boolean {
	const free = ownCapacity(state) - countDueJobs(state);
	if (state.config.slotFilters.length === 0 || free < 0) return free <= 0;
	const isDue = (id: WorkId): boolean => (state.partitions.get(id)?.item.kind ?? 'dry') !== 'dry';
	const rivals = competingJobs(state, partition).map((job) => job.work);
	const eligible = eligibleSlots(state, partition);
	const busy = eligible.flatMap((name) => state.slots.busy.get(name) ?? []);
	return [...new Set([...rivals, ...busy])].filter(isDue).length >= eligible.length;
}

/**
 * Uses the estimate of the slot that would run the backup, so that a slower slot next to it does not cause an early
 * start.
 */
function copiesWanted(state: LeasesContext, partition: Partition, load: Load): number {
	const slot = pickSlot(state, partition, load);
	const proofMs = slot === undefined ? undefined : slotProofMs(state, partition, slot);
	if (pastNoReturn(state, partition, THIRD_COPY_TENTHS, proofMs)) return 3;
	return pastNoReturn(state, partition, 0, proofMs) ? 2 : 1;
}

/**
 * Uses idle slots for partitions that a peer has already leased. There are two cases, in this order:
 *
 * 1. The partition only waits for a slot at a busy peer (queued.ts). This node takes it over.
 * 2. Too few copies of its proof are running. This node hedges: it starts a backup beside the peer's proof.
 *
 * The mesh normally wants one copy, and a slow lease does not count as one. It wants two from the point of no return,
 * which is the last safe moment to start a proof, and later three. T is the time of one proof.
 *
 * Example: T is 10 epochs, so the point of no return is 152 - 16 = 136. If p1 is still proving then, p2 starts a second
 * copy. p3 starts a third at 140.
 */

import type { NodeId, WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { type Partition, whyNotDue } from '../../deadlines/index.ts';
import { isPresent, ranking, scaleByHealth } from '../../membership/index.ts';
import { isReached } from '../../runtime/index.ts';
import { eligibleSlots, ownCapacity, pastNoReturn, slotProofMs } from '../../slots/index.ts';
import { countCopies } from '../peers/copies.ts';
import { hasProofOnPace, type LiveLease, liveLeases } from '../peers/expiry.ts';
import { freeSlots } from '../peers/peer-leases.ts';
import type { Load } from '../planning/load.ts';
import { pickSlot } from '../proving/assign-slots.ts';
import { releaseExpendable } from '../proving/preemption.ts';
import { claimOf, type LeasesContext } from '../state.ts';
import { canProve, competingJobs, countDueJobs } from './capacity.ts';
import { acquireLease } from './claim.ts';
import { whyNotClaim } from './eligibility.ts';
import { peerToRelieve } from './queued.ts';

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
		return { partition, leases, busyPeer: peerToRelieve(state, partition, load, leases) };
	});
	// Takeovers come first, then the earliest close, and then the proofs that will not end in time at their present rate.
	candidates.sort(
		(a, b) =>
			Number(a.busyPeer === null) - Number(b.busyPeer === null) ||
			a.partition.item.close - b.partition.item.close ||
			Number(hasProofOnPace(state, a.partition)) - Number(hasProofOnPace(state, b.partition)),
	);
	for (const { partition, leases, busyPeer } of candidates) {
		const copies = busyPeer === null ? countCopies(state, partition, load, leases) : 0;
		const missingCopies = leases.length === 0 ? 0 : copiesWanted(state, partition, load) - copies;
		const claim = claimOf(state, partition);
		if (missingCopies <= 0 || whyNotClaim(state, partition, load) !== null) {
			claim.hedgeAt = null;
			continue;
		}
		if (isFull(state, partition)) continue;
		claim.hedgeAt ??= state.now;
		const rank = idleProvers(state, partition, leases).indexOf(state.config.self);
		// As many provers as there are missing copies start at once. Each further rank waits one more step, so that they
		// do not all pick the same partition.
		const delayMs = Math.max(0, rank - missingCopies + 1) * scaleByHealth(state, limits.rankStepMs);
		if (rank < 0 || !isReached(state, claim.hedgeAt + delayMs)) continue;
		releaseExpendable(state, partition);
		// The queued lease yields to an ordinary lease with a higher term, but not to a backup.
		const isBackup = busyPeer === null;
		acquireLease(state, partition, isBackup, busyPeer);
		hedged = true;
	}
	return hedged;
}

/** The provers that could start a copy now, in rank order. The caller has checked that this node has room. */
function idleProvers(state: LeasesContext, partition: Partition, leases: readonly LiveLease[]): readonly NodeId[] {
	const holders = new Set(leases.map(({ node }) => node));
	const hasRoom = (id: NodeId): boolean => id === state.config.self || freeSlots(state, id) > 0;
	const provers = ranking(state, partition.item.id, 'prover', partition.item.miner);
	return provers.filter(
		(id) => !holders.has(id) && isPresent(state, id) && hasRoom(id) && canProve(state, id, partition),
	);
}

/** True if jobs other than dry runs need every slot that accepts the partition, or if one is already queued. */
function isFull(state: LeasesContext, partition: Partition): boolean {
	const free = ownCapacity(state) - countDueJobs(state);
	if (state.config.slotFilters.length === 0 || free < 0) return free <= 0;
	const isRealWork = (id: WorkId): boolean => (state.partitions.get(id)?.item.kind ?? 'dry') !== 'dry';
	const competing = competingJobs(state, partition).map((job) => job.work);
	const eligible = eligibleSlots(state, partition);
	const running = eligible.flatMap((name) => state.slots.busy.get(name) ?? []);
	return [...new Set([...competing, ...running])].filter(isRealWork).length >= eligible.length;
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

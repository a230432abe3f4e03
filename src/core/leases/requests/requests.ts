/**
 * A request is a proof that a member asks the mesh for, usually on behalf of the miner software. Provers treat it like
 * a deadline's partition, with two differences that this file handles:
 *
 * 1. It goes before the proofs of miners in shadow mode, which are never sent.
 * 2. The requester may already have the vanilla proofs. It is then a supplier, and the prover fetches them from it
 * instead of from the storage nodes.
 */

import type { Bitfield } from '../../../domain/bitfield.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { EventOf } from '../../api.ts';
import { type Partition, requestsIn, setWatchedMiners, suppliersOf } from '../../deadlines/index.ts';
import { isReachable, sendsFor } from '../../membership/index.ts';
import { isReached } from '../../runtime/index.ts';
import { startStreams } from '../gathering/gather-streams.ts';
import { releaseJob } from '../jobs.ts';
import { claimOf, type Job, type LeasesContext, type Uses } from '../state.ts';

export function onShadowMiners(state: Uses<'shadowMiners' | 'watchedMiners'>, event: EventOf<'shadow-miners'>): void {
	state.shadowMiners = event.miners;
	setWatchedMiners(state, event.watched ?? []);
	state.dirty = true;
}

/**
 * True for a shadow proof that would delay a request. Shadow proofs never reach the chain. They wait while any request
 * is open, and between the batches in which a caller requests the same deadline.
 */
export function yieldsToRequests(state: Uses<'roster' | 'partitions' | 'shadowMiners'>, { item }: Partition): boolean {
	const requests = requestsIn(state.partitions);
	if (requests.length === 0 || item.kind !== 'post') return false;
	if (sendsFor(state, item.miner) && !state.shadowMiners.includes(item.miner)) return false;
	// A request's announcers are the members that still wait for it. The same randomness means the same deadline.
	return requests.some((request) => request.announcers.size > 0 || request.item.randomness === item.randomness);
}

/** Restarts a gather when a caller begins or ceases to supply the vanilla proofs. The other source's failures are void. */
export function followSources(state: LeasesContext): void {
	for (const partition of requestsIn(state.partitions)) {
		const claim = claimOf(state, partition);
		const supplied = suppliersOf(partition).length > 0;
		if (supplied === claim.supplied || partition.announcers.size === 0) continue;
		const { id } = partition.item;
		if (state.jobs.get(id)?.phase === 'gather') releaseJob(state, id, 'withdrawn', 'source-changed');
		Object.assign(claim, { supplied, stalled: false, stalledAt: null, unreadable: null, retryAt: state.now });
	}
}

/** Streams the missing vanilla proofs from one requester at a time. */
export function gatherSupplied(state: LeasesContext, job: Job, partition: Partition, missing: Bitfield): void {
	if (job.shares.size > 0) return;
	const invalid = job.rejected.intersect(missing);
	const reachable = suppliersOf(partition).filter((id) => isReachable(state, id));
	const hasTryLeft = (id: NodeId): boolean => job.attempts.get(id)?.twice.intersect(missing).size !== missing.size;
	const peer = reachable.find(hasTryLeft);
	if (invalid.size > 0) releaseRequest(state, partition, invalid);
	else if (peer === undefined) releaseRequest(state, partition, null);
	else if (isReached(state, job.attempts.get(peer)?.retryAt ?? state.now))
		startStreams(state, job, partition, [{ peer, found: 'request', sectors: missing }], 'listed');
}

/** Ends a job that lacks sectors, until the next try. `unreadable` is null if no sector can be blamed yet. */
export function releaseRequest(state: LeasesContext, partition: Partition, unreadable: Bitfield | null): void {
	const claim = claimOf(state, partition);
	claim.unreadable = unreadable;
	claim.stalled = !claim.supplied;
	claim.retryAt = state.now + limits.gatherPauseMs;
	releaseJob(state, partition.item.id, 'incomplete', unreadable === null ? 'holders-exhausted' : 'sectors-unreadable');
}

/**
 * Judges the peers' leases, by which they announce that they work on a partition. A lease can fail in two ways:
 *
 *     expired   its holder is dead or silent          `liveLeases` leaves it out, and another prover takes over
 *     slow      its holder lives, but takes too long  another prover starts a backup, and either may finish first
 *
 * Invariant: a lease becomes slow by this node's clock and by T, this node's time for one proof, whatever its holder
 * reports. The reported progress (`isOnPace`) only shows which partitions need a backup less than others.
 *
 * Example: T is 10 minutes. A lease is slow after 15 minutes of proving, 25 in another phase, or 40 in all.
 */

import { isReserveLease, type Lease } from '../../../codec/mesh/lease.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Partition } from '../../deadlines/index.ts';
import { hasRole, isSilentFor, leaseTimeoutMs, type Peer } from '../../membership/index.ts';
import { isReached, type Runtime } from '../../runtime/index.ts';
import { isInTime, pastNoReturn, slowestProofMs, type Timings } from '../../slots/index.ts';
import type { LeasesContext, PeerLease, Uses } from '../state.ts';

export type LiveLease = PeerLease & { readonly node: NodeId };

/** A proof is slow after 1.5 x T. Detecting a hung phase is left to the node that runs it (docs/development/adr/0006). */
const SLOW_TENTHS = 15;
/** Other phases get longer, because a queued job waits for the proof before it. */
const WAITING_TENTHS = 25;
/** Bounds the total, so that a peer cannot reset the timers by changing phase or term. */
const HELD_TENTHS = WAITING_TENTHS + SLOW_TENTHS;

/** The peers' unexpired leases on the partition, by node id. */
export function liveLeases(
	state: Uses<'roster' | 'peers' | 'liveness' | 'slots' | 'durations' | 'peerLeases'>,
	partition: Partition,
): readonly LiveLease[] {
	const byNode = state.peerLeases.get(partition.item.id);
	if (byNode === undefined) return [];
	const live: LiveLease[] = [];
	for (const [node, lease] of byNode) {
		const peer = state.peers.get(node);
		if (peer === undefined || !hasRole(state, node, 'prover', partition.item.miner)) continue;
		if (isUnexpired(state, partition, peer)) live.push({ ...lease, node });
	}
	return live;
}

/**
 * A lease expires when its holder is dead or silent for too long. Across a network split it lasts until the point of no
 * return.
 */
function isUnexpired(state: Timings & Uses<'liveness'>, partition: Partition, peer: Peer): boolean {
	if (peer.splitOff) return !pastNoReturn(state, partition);
	// Silence does not expire a lease while a probe is in flight.
	return !peer.dead && (peer.probing || !isSilentFor(state, peer, leaseTimeoutMs(state, peer) + 1));
}

/** A reserve slot's lease is always slow, so that any idle slot hedges it. */
export function isSlow(state: LeasesContext, partition: Partition, peerLease: LiveLease): boolean {
	return (
		isReserveLease(peerLease.node, peerLease.lease) ||
		exceedsEstimate(state, partition, peerLease) ||
		isStuckInQueue(state, peerLease)
	);
}

/** True if the job waits for a slot, and a slow proof occupies each slot of its holder. */
function isStuckInQueue(state: LeasesContext, { node, lease }: LiveLease): boolean {
	const record = state.peers.get(node)?.record?.envelope.body;
	if (lease.phase !== 'ready' || record === undefined) return false;
	const slowProofs = record.leases.filter((other) => {
		if (other.phase !== 'prove' || isReserveLease(node, other)) return false;
		const partition = state.partitions.get(other.work);
		const peerLease = state.peerLeases.get(other.work)?.get(node);
		return partition !== undefined && peerLease !== undefined && exceedsEstimate(state, partition, peerLease);
	});
	return slowProofs.length >= Math.max(1, record.slots);
}

/** True for a reserve slot's lease that is new, or whose rate of progress ends the proof in time. */
export function isReserveOnTime(state: Timings, partition: Partition, peerLease: LiveLease): boolean {
	if (!isReserveLease(peerLease.node, peerLease.lease)) return false;
	return !exceedsEstimate(state, partition, peerLease) || isOnPace(state, partition, peerLease.lease);
}

/** True if a peer's proof may be slow, but will end in time at its present rate. Other partitions need a backup more. */
export function hasProofOnPace(state: LeasesContext, partition: Partition): boolean {
	return liveLeases(state, partition).some(({ lease }) => lease.phase === 'prove' && isOnPace(state, partition, lease));
}

/** True if the proof will end in time at its average rate so far. */
export function isOnPace(state: Runtime, partition: Partition, { permille, workSeconds }: Lease): boolean {
	const remainingMs = Math.ceil((workSeconds * 1_000 * (1_000 - permille)) / permille);
	return permille > 0 && isInTime(state, partition, remainingMs);
}

/** True if a proof that has run for `elapsedMs` is slow. It sets no timer. */
export function isSlowProof(elapsedMs: number, proofMs: number): boolean {
	return elapsedMs > Math.max(limits.hedgeLeastMs, (proofMs * SLOW_TENTHS) / 10);
}

/** True if the whole lease, or its current phase, has taken too long. Each gets at least `limits.hedgeLeastMs`. */
function exceedsEstimate(state: Timings, partition: Partition, { lease, heldAt, phaseAt }: PeerLease): boolean {
	const proofMs = slowestProofMs(state, partition);
	const isOverdue = (since: number, tenths: number): boolean =>
		isReached(state, since + limits.hedgeLeastMs) && isReached(state, since + Math.floor((proofMs * tenths) / 10) + 1);
	const phaseTenths = lease.phase === 'prove' ? SLOW_TENTHS : WAITING_TENTHS;
	return isOverdue(heldAt, HELD_TENTHS) || isOverdue(phaseAt, phaseTenths);
}

/** Decides when a peer's lease has expired, and when a live lease counts as slow. */

import { isReserveLease, type Lease } from '../../codec/mesh/lease.ts';
import type { NodeId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { Partition } from '../deadlines/index.ts';
import { hasRole, isSilentFor, leaseTimeoutMs, type Peer } from '../membership/index.ts';
import { isReached, type Runtime } from '../runtime/index.ts';
import { isInTime, pastNoReturn, proofEstimate } from '../slots/index.ts';
import type { PeerLease, Uses } from './state.ts';

export type LiveLease = PeerLease & { readonly node: NodeId };

/** A proof is slow after 1.5 x T95. Detecting a hung phase is left to the node that runs it (docs/development/adr/0006). */
const SLOW_TENTHS = 15;
/** Other phases get longer, because a queued job waits for the proof before it. */
const WAITING_TENTHS = 25;
/** Bounds the total, so that a peer cannot reset the timers by changing phase or term. */
const HELD_TENTHS = WAITING_TENTHS + SLOW_TENTHS;

/** The peers' unexpired leases on the partition, by node id. */
export function liveLeases(
	state: Uses<'roster' | 'peers' | 'liveness' | 'durations' | 'peerLeases'>,
	partition: Partition,
): readonly LiveLease[] {
	const held = state.peerLeases.get(partition.item.id);
	if (held === undefined) return [];
	const live: LiveLease[] = [];
	for (const [node, lease] of held) {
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
function isUnexpired(state: Uses<'peers' | 'liveness' | 'durations'>, partition: Partition, peer: Peer): boolean {
	if (peer.splitOff) return !pastNoReturn(state, partition, 0);
	// Silence does not expire a lease while a probe is in flight.
	return !peer.dead && (peer.probing || !isSilentFor(state, peer, leaseTimeoutMs(state, peer) + 1));
}

/** A reserve slot's lease is always slow, so that any idle slot hedges it. */
export function isSlow(state: Uses<'peers' | 'durations'>, partition: Partition, held: LiveLease): boolean {
	return isReserveLease(held.node, held.lease) || exceedsEstimate(state, partition, held);
}

/** True for a reserve slot's lease that is new, or whose rate of progress ends the proof in time. */
export function isReserveOnTime(state: Uses<'peers' | 'durations'>, partition: Partition, held: LiveLease): boolean {
	if (!isReserveLease(held.node, held.lease)) return false;
	return !exceedsEstimate(state, partition, held) || isOnPace(state, partition, held.lease);
}

export function isOnPace(state: Runtime, partition: Partition, { permille, workSeconds }: Lease): boolean {
	return permille > 0 && isInTime(state, partition, Math.ceil((workSeconds * 1_000 * (1_000 - permille)) / permille));
}

/** True if a proof that has run for `elapsedMs` is slow. It sets no timer. */
export function isSlowProof(elapsedMs: number, p95Ms: number): boolean {
	return elapsedMs > Math.max(limits.hedgeLeastMs, (p95Ms * SLOW_TENTHS) / 10);
}

function exceedsEstimate(
	state: Uses<'peers' | 'durations'>,
	partition: Partition,
	{ lease, heldAt, phaseAt }: PeerLease,
): boolean {
	const { p95Ms } = proofEstimate(state, partition.item.proofType);
	const exceeds = (since: number, tenths: number): boolean =>
		isReached(state, since + Math.floor((p95Ms * tenths) / 10) + 1);
	if (isReached(state, heldAt + limits.hedgeLeastMs) && exceeds(heldAt, HELD_TENTHS)) return true;
	if (!isReached(state, phaseAt + limits.hedgeLeastMs)) return false;
	return exceeds(phaseAt, lease.phase === 'prove' ? SLOW_TENTHS : WAITING_TENTHS);
}

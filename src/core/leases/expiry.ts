/** Decides when a peer's lease has expired, and when a live lease counts as slow. */

import type { NodeId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { Partition } from '../deadlines/index.ts';
import { hasRole, isSilentFor, leaseTimeoutMs, type Peer } from '../membership/index.ts';
import { isReached } from '../runtime/index.ts';
import { pastNoReturn, proofEstimate } from '../slots/index.ts';
import type { PeerLease, Uses } from './state.ts';

export type LiveLease = PeerLease & { readonly node: NodeId };

/** A proof is slow after 1.5 x T95. Detecting a hung phase is left to the node that runs it (docs/adr/0006). */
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

export function isSlow(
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

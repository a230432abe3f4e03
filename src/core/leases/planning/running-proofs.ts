/** The proofs that occupy the mesh's ordinary slots now. */

import { isReserveLease } from '../../../codec/mesh/lease.ts';
import type { NodeId } from '../../../domain/ids.ts';
import type { Partition } from '../../deadlines/index.ts';
import { slotProofMs } from '../../slots/index.ts';
import { ownLease } from '../peers/conflicts.ts';
import { isOnPace, isSlowProof } from '../peers/expiry.ts';
import type { LeasesContext, Uses } from '../state.ts';

export interface RunningProof {
	readonly partition: Partition;
	readonly elapsedMs: number;
}

/** The proof in a local slot, if there is one. */
export function runningIn(state: Uses<'jobs' | 'partitions'>, slot: string): RunningProof | undefined {
	const job = state.jobs.values().find((one) => one.slot === slot && one.phase === 'prove');
	const partition = job && state.partitions.get(job.work);
	if (job === undefined || partition === undefined) return undefined;
	return { partition, elapsedMs: state.now - (job.proveAt ?? job.progressAt) };
}

/**
 * The proofs in a peer's ordinary slots. Each has run as long as we have seen it, or as the peer reports if that is
 * longer.
 */
export function runningOn(state: Uses<'peers' | 'partitions' | 'peerLeases'>, peer: NodeId): readonly RunningProof[] {
	return (state.peers.get(peer)?.record?.envelope.body.leases ?? []).flatMap((lease) => {
		const partition = state.partitions.get(lease.work);
		const held = state.peerLeases.get(lease.work)?.get(peer);
		if (partition === undefined || held === undefined) return [];
		if (lease.phase !== 'prove' || isReserveLease(peer, lease)) return [];
		return { partition, elapsedMs: Math.max(state.now - held.phaseAt, lease.workSeconds * 1_000) };
	});
}

/** True if the slot's proof is slow, unless it still progresses at a rate that ends it in time. */
export function isSlotStalled(state: LeasesContext, slot: string): boolean {
	const running = runningIn(state, slot);
	if (running === undefined) return false;
	const { partition, elapsedMs } = running;
	const { id } = partition.item;
	const proofMs = slotProofMs(state, partition, slot);
	if (!isSlowProof(elapsedMs, proofMs)) return false;
	const silentMs = state.now - (state.jobs.get(id)?.progressAt ?? state.now);
	return silentMs > proofMs || !isOnPace(state, partition, ownLease(state, id));
}

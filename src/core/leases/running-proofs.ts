/** The proofs that occupy the mesh's ordinary slots now. */

import { isReserveLease } from '../../codec/mesh/lease.ts';
import type { NodeId } from '../../domain/ids.ts';
import type { Partition } from '../deadlines/index.ts';
import { isSlow, liveLeases } from './expiry.ts';
import type { LeasesContext, Uses } from './state.ts';

export interface RunningProof {
	readonly partition: Partition;
	readonly elapsedMs: number;
}

/** The proof in a local slot, if there is one. */
export function runningIn(state: Uses<'jobs' | 'partitions'>, slot: string): readonly RunningProof[] {
	const job = state.jobs.values().find((one) => one.slot === slot && one.phase === 'prove');
	const partition = job && state.partitions.get(job.work);
	return job && partition ? [{ partition, elapsedMs: state.now - (job.proveAt ?? job.progressAt) }] : [];
}

export function runningOn(state: Uses<'peers' | 'partitions' | 'peerLeases'>, peer: NodeId): readonly RunningProof[] {
	return (state.peers.get(peer)?.record?.envelope.body.leases ?? []).flatMap((lease) => {
		const partition = state.partitions.get(lease.work);
		const held = state.peerLeases.get(lease.work)?.get(peer);
		if (partition === undefined || held === undefined) return [];
		if (lease.phase !== 'prove' || isReserveLease(peer, lease)) return [];
		return { partition, elapsedMs: Math.max(state.now - held.phaseAt, lease.workSeconds * 1_000) };
	});
}

/** True if the proof has left its slot, and its prover is verifying it. It needs no further time in a slot. */
export function isBeingVerified(state: LeasesContext, partition: Partition): boolean {
	if (state.jobs.get(partition.item.id)?.phase === 'verify') return true;
	return liveLeases(state, partition).some((held) => held.lease.phase === 'verify' && !isSlow(state, partition, held));
}

/**
 * Finds the partitions that the mesh's ordinary slots cannot finish before the safety margin. Each partition goes to the
 * slot that would finish it first, in order of the close.
 */

import { isReserveLease } from '../../codec/mesh/lease.ts';
import type { NodeId, WorkId } from '../../domain/ids.ts';
import { type Partition, timeLeftMs, urgency } from '../deadlines/index.ts';
import { isPeerPresent, type Peer } from '../membership/index.ts';
import { hasFailedLast, hasFailedRetry, mainSlotOf, ownCapacity, proofEstimate, slotEstimate } from '../slots/index.ts';
import { canProve } from './capacity.ts';
import { ownLease } from './conflicts.ts';
import { isOnPace, isReserveOnTime, isSlowProof, liveLeases } from './expiry.ts';
import { type Load, needsProof, ownSlots } from './load.ts';
import { servesMiner } from './peer-leases.ts';
import type { LeasesContext } from './state.ts';

/** `hopeful` counts on the slots in doubt, whose latest proof failed or is slow. `wary` does not. */
export type Outlook = 'hopeful' | 'wary';

export interface LatePartition {
	readonly partition: Partition;
	/** When an ordinary slot would finish it, from now. Infinity if none accepts it. */
	readonly endMs: number;
}

/** One local slot, or all the slots of a peer. */
interface Provider {
	readonly slots: number;
	/** Null if it does not accept the partition. */
	readonly proofMs: (partition: Partition) => number | null;
	readonly running: readonly { readonly partition: Partition; readonly elapsedMs: number }[];
}

/** The unproven partitions that no reserve slot covers, by urgency. Of equal ones, those with a lease come first. */
export function uncoveredPartitions(state: LeasesContext, load: Load): readonly Partition[] {
	const isCovered = (partition: Partition): boolean => {
		const job = state.jobs.get(partition.item.id);
		if (job !== undefined && (job.reserve !== null || job.phase === 'verify')) return true;
		return liveLeases(state, partition).some((held) => isReserveOnTime(state, partition, held));
	};
	const leased = ({ item }: Partition): number => Number(state.jobs.has(item.id) || state.peerLeases.has(item.id));
	return load.partitions
		.filter((partition) => needsProof(state, partition) && !isCovered(partition))
		.sort((a, b) => urgency(state, a) - urgency(state, b) || leased(b) - leased(a));
}

export function latePartitions(
	state: LeasesContext,
	partitions: readonly Partition[],
	outlook: Outlook,
): readonly LatePartition[] {
	const peers = state.peers.entries().flatMap(([id, peer]) => peerProvider(state, id, peer, outlook) ?? []);
	const runningEndMs = new Map<WorkId, number>();
	const queues = [...ownProviders(state, outlook), ...peers].map(({ slots, proofMs, running }) => {
		const busyMs = running.map(({ partition, elapsedMs }) => {
			const endMs = Math.max(0, (proofMs(partition) ?? 0) - elapsedMs);
			runningEndMs.set(partition.item.id, Math.min(endMs, runningEndMs.get(partition.item.id) ?? Infinity));
			return endMs;
		});
		return { proofMs, freeMs: Array.from({ length: slots }, (_, i) => busyMs[i] ?? 0) };
	});
	return partitions.flatMap((partition) => {
		const leftMs = timeLeftMs(state, partition);
		let endMs = runningEndMs.get(partition.item.id) ?? Infinity;
		if (endMs <= leftMs) return [];
		let best: number[] | undefined;
		for (const { proofMs, freeMs } of queues) {
			const ms = Math.min(...freeMs) + (proofMs(partition) ?? Infinity);
			if (ms < endMs) {
				best = freeMs;
				endMs = ms;
			}
		}
		// A late partition also takes its turn in a slot, until about its close.
		if (best !== undefined) {
			const fromMs = Math.min(...best);
			best[best.indexOf(fromMs)] = Math.max(fromMs, Math.min(endMs, leftMs));
		}
		return endMs <= leftMs ? [] : { partition, endMs };
	});
}

function ownProviders(state: LeasesContext, outlook: Outlook): readonly Provider[] {
	const { names, busy } = state.slots;
	const stalled = names.filter((slot) => isStalled(state, slot)).map((slot) => mainSlotOf(state, slot));
	const isCounted = (slot: string): boolean =>
		outlook === 'hopeful'
			? !hasFailedRetry(state, slot)
			: !hasFailedLast(state, slot) && !stalled.includes(mainSlotOf(state, slot));
	return names
		.filter(isCounted)
		.sort((a, b) => Number(busy.has(b)) - Number(busy.has(a)))
		.slice(0, ownCapacity(state))
		.map((slot) => ({
			slots: 1,
			proofMs: (partition) =>
				ownSlots(state, partition).includes(slot) ? slotEstimate(state, partition.item.proofType, slot).p95Ms : null,
			running: runningIn(state, slot),
		}));
}

function runningIn(state: LeasesContext, slot: string): Provider['running'] {
	const job = state.jobs.values().find((one) => one.slot === slot && one.phase === 'prove');
	const partition = job && state.partitions.get(job.work);
	return job && partition ? [{ partition, elapsedMs: state.now - (job.proveAt ?? job.progressAt) }] : [];
}

/** True if the slot's proof is slow, unless it still progresses at a rate that ends it in time. */
export function isStalled(state: LeasesContext, slot: string): boolean {
	return runningIn(state, slot).some(({ partition, elapsedMs }) => {
		const { id, proofType } = partition.item;
		const { p95Ms } = slotEstimate(state, proofType, slot);
		if (!isSlowProof(elapsedMs, p95Ms)) return false;
		const silentMs = state.now - (state.jobs.get(id)?.progressAt ?? state.now);
		return silentMs > p95Ms || !isOnPace(state, partition, ownLease(state, id));
	});
}

/** A record does not say which device runs which lease, so one slow or failed proof puts all the peer's slots in doubt. */
function peerProvider(state: LeasesContext, id: NodeId, peer: Peer, outlook: Outlook): Provider | undefined {
	const record = isPeerPresent(state, peer) ? peer.record?.envelope.body : undefined;
	if (record === undefined || record.slots === 0) return undefined;
	const usualMs = ({ item: { proofType } }: Partition): number => {
		const times = record.estimates.filter((estimate) => estimate.proofType === proofType).map(({ p95Ms }) => p95Ms);
		if (times.length === 0) return proofEstimate(state, proofType).p95Ms;
		return outlook === 'hopeful' ? Math.min(...times) : Math.max(...times);
	};
	const running = record.leases.flatMap((lease) => {
		const partition = state.partitions.get(lease.work);
		const held = state.peerLeases.get(lease.work)?.get(id);
		if (partition === undefined || held === undefined || isReserveLease(id, lease)) return [];
		if (lease.phase === 'gather' || lease.phase === 'ready') return [];
		return { partition, elapsedMs: Math.max(state.now - held.phaseAt, lease.workSeconds * 1_000) };
	});
	const hasFailed = record.ended.some(({ work, reason }) => {
		const partition = state.partitions.get(work);
		return (reason === 'failed' || reason === 'unverified') && partition !== undefined && needsProof(state, partition);
	});
	const isSlow = running.some(({ partition, elapsedMs }) => isSlowProof(elapsedMs, usualMs(partition)));
	if (outlook === 'wary' && (hasFailed || isSlow)) return undefined;
	return {
		slots: Math.min(record.slots, state.roster.byId.get(id)?.slots ?? 0),
		proofMs: (partition) =>
			canProve(state, id, partition) && servesMiner(state, id, peer, partition) ? usualMs(partition) : null,
		running,
	};
}

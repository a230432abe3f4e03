/**
 * Finds the partitions that the mesh's ordinary slots cannot finish before the safety margin. Unlike load.ts, it gives
 * `fitProofs` each prover's own speed and running proofs.
 */

import type { NodeId, WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { type Partition, timeLeftMs, urgency } from '../deadlines/index.ts';
import { isPeerPresent, type Peer } from '../membership/index.ts';
import { shortEpochMs } from '../runtime/index.ts';
import {
	fitProofs,
	hasFailedLast,
	hasFailedRetry,
	mainSlotOf,
	ownCapacity,
	proofEstimate,
	slotEstimate,
} from '../slots/index.ts';
import { canProve } from './capacity.ts';
import { ownLease } from './conflicts.ts';
import { isOnPace, isReserveOnTime, isSlowProof, liveLeases } from './expiry.ts';
import { type Load, needsProof, ownSlots } from './load.ts';
import { servesMiner } from './peer-leases.ts';
import { isBeingVerified, type RunningProof, runningIn, runningOn } from './running-proofs.ts';
import type { LeasesContext } from './state.ts';

/** `hopeful` counts on the slots in doubt, whose latest proof failed or is slow. `wary` does not. */
export type Outlook = 'hopeful' | 'wary';

export interface PartitionEnd {
	readonly partition: Partition;
	/** When an ordinary slot would finish it, from now. Infinity if none accepts it. */
	readonly endMs: number;
}

/** Equal slots of one prover: a busy one, or its idle ones. */
export interface MeshSlot {
	readonly holder: NodeId;
	readonly count: number;
	/** Null if it does not accept the partition. */
	readonly proofMs: (partition: Partition) => number | null;
	readonly running?: { readonly work: WorkId; readonly leftMs: number };
}

/** The partitions that still need time in a slot, by urgency. Of equal ones, those with a lease come first. */
export function unprovenPartitions(state: LeasesContext, load: Load): readonly Partition[] {
	const leased = ({ item }: Partition): number => Number(state.jobs.has(item.id) || state.peerLeases.has(item.id));
	return load.partitions
		.filter((partition) => needsProof(state, partition) && !isBeingVerified(state, partition))
		.sort((a, b) => urgency(state, a) - urgency(state, b) || leased(b) - leased(a));
}

/** Those of `unprovenPartitions` that no reserve slot covers. */
export function uncoveredPartitions(state: LeasesContext, load: Load): readonly Partition[] {
	const isCovered = (partition: Partition): boolean => {
		const job = state.jobs.get(partition.item.id);
		if (job !== undefined && job.reserve !== null) return true;
		return liveLeases(state, partition).some((held) => isReserveOnTime(state, partition, held));
	};
	return unprovenPartitions(state, load).filter((partition) => !isCovered(partition));
}

export function latePartitions(
	state: LeasesContext,
	partitions: readonly Partition[],
	outlook: Outlook,
): readonly PartitionEnd[] {
	return endTimes(state, partitions, meshSlots(state, outlook)).filter(
		({ partition, endMs }) => endMs > timeLeftMs(state, partition),
	);
}

export function endTimes(
	state: LeasesContext,
	partitions: readonly Partition[],
	slots: readonly MeshSlot[],
): readonly PartitionEnd[] {
	const epochMs = shortEpochMs(state.clock);
	const attempts = Map.groupBy(
		slots.flatMap(({ running }) => running ?? []),
		({ work }) => work,
	);
	const demands = partitions.map((partition) => {
		const leftMs = timeLeftMs(state, partition);
		const runningMs = Math.min(...(attempts.get(partition.item.id) ?? []).map((attempt) => attempt.leftMs));
		// Another slot may overtake a running proof that is late. That second attempt stops when the first one ends.
		const proofs = runningMs <= leftMs ? 0 : 1;
		const closeMs = Math.min(runningMs, leftMs + limits.marginEpochs * epochMs);
		return { partition, runningMs, proofs, startMs: 0, closeMs };
	});
	const supply = slots.map(({ count, running, proofMs }) => ({
		count,
		busyMs: running?.leftMs ?? 0,
		proofMs: ({ partition }: (typeof demands)[number]): number | null => proofMs(partition),
	}));
	return [...fitProofs(demands, supply, epochMs)].map(([{ partition, proofs, runningMs }, fit]) => ({
		partition,
		endMs: proofs === 0 ? runningMs : Math.min(runningMs, fit.endMs ?? Infinity),
	}));
}

/** The ordinary slots of this node and of its peers. */
export function meshSlots(state: LeasesContext, outlook: Outlook): readonly MeshSlot[] {
	const peers = state.peers.entries().flatMap(([id, peer]) => peerSlots(state, id, peer, outlook));
	return [...localSlots(state, outlook), ...peers];
}

/** Gives each running proof one of the slots, and leaves the rest idle. */
function withRunning(slots: MeshSlot, running: readonly RunningProof[]): readonly MeshSlot[] {
	const busy = running.slice(0, slots.count).map(({ partition, elapsedMs }) => {
		const leftMs = Math.max(0, (slots.proofMs(partition) ?? 0) - elapsedMs);
		return { ...slots, count: 1, running: { work: partition.item.id, leftMs } };
	});
	return busy.length === slots.count ? busy : [...busy, { ...slots, count: slots.count - busy.length }];
}

function localSlots(state: LeasesContext, outlook: Outlook): readonly MeshSlot[] {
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
		.flatMap((slot) => {
			const proofMs = (partition: Partition): number | null =>
				ownSlots(state, partition).includes(slot) ? slotEstimate(state, partition.item.proofType, slot).p95Ms : null;
			return withRunning({ holder: state.config.self, count: 1, proofMs }, runningIn(state, slot));
		});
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
function peerSlots(state: LeasesContext, id: NodeId, peer: Peer, outlook: Outlook): readonly MeshSlot[] {
	const record = isPeerPresent(state, peer) ? peer.record?.envelope.body : undefined;
	if (record === undefined || record.slots === 0) return [];
	const usualMs = ({ item: { proofType } }: Partition): number => {
		const times = record.estimates.filter((estimate) => estimate.proofType === proofType).map(({ p95Ms }) => p95Ms);
		if (times.length === 0) return proofEstimate(state, proofType).p95Ms;
		return outlook === 'hopeful' ? Math.min(...times) : Math.max(...times);
	};
	const running = runningOn(state, id);
	const hasFailed = record.ended.some(({ work, reason }) => {
		const partition = state.partitions.get(work);
		return (reason === 'failed' || reason === 'unverified') && partition !== undefined && needsProof(state, partition);
	});
	const isSlow = running.some(({ partition, elapsedMs }) => isSlowProof(elapsedMs, usualMs(partition)));
	if (outlook === 'wary' && (hasFailed || isSlow)) return [];
	const count = Math.min(record.slots, state.roster.byId.get(id)?.slots ?? 0);
	const proofMs = (partition: Partition): number | null =>
		canProve(state, id, partition) && servesMiner(state, id, peer, partition) ? usualMs(partition) : null;
	return withRunning({ holder: id, count, proofMs }, running);
}

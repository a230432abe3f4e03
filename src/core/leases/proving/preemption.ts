/**
 * Gives up less important jobs for more urgent partitions. A queued job gives way readily, because its vanilla proofs
 * are kept. A running proof loses its work, so it is cancelled only for a partition that cannot wait.
 *
 * This happens at two moments. Before a claim, `releaseExpendable` and `jobToDisplace` make room among this node's
 * jobs. When a job is ready to prove and finds no free slot, `preempt` cancels a running proof. The point of no return
 * is the last safe moment to start a proof.
 *
 * Example: the one slot is proving for the next deadline when a partition passes its point of no return. A proof that
 * is 30% done is cancelled. One that is 80% done may finish, if the partition still ends in time after it.
 */

import type { WorkId } from '../../../domain/ids.ts';
import { isRejected, type Partition, tierOf } from '../../deadlines/index.ts';
import { bestResult } from '../../proofs/index.ts';
import { isReached } from '../../runtime/index.ts';
import { isInTime, ownCapacity, pastNoReturn, slotProofMs } from '../../slots/index.ts';
import { activeJobs, competingJobs, hasPriority, roomFor } from '../claiming/capacity.ts';
import { isQueued, ordinaryJobs, releaseJob } from '../jobs.ts';
import { allLeasesStalled } from '../peers/copies.ts';
import { isSlow, liveLeases } from '../peers/expiry.ts';
import { fitsAfterBetterProofs } from '../planning/better-proofs.ts';
import { isLatestStart, type Load } from '../planning/load.ts';
import { timelySlots, wouldBeSent } from '../planning/timely-slots.ts';
import type { Job, LeasesContext, Uses } from '../state.ts';

/** `pastNoReturn` shifts its moment in tenths of a proof's time. */
const ONE_PROOF_TENTHS = 10;

interface Displacement {
	readonly work: WorkId;
	readonly why: string;
}

/**
 * The job to release in order to claim the partition. In order of preference: the least urgent queued job of lower
 * priority, a job queued for a busy slot while the partition's slot is idle, or a redundant backup.
 */
export function jobToDisplace(state: LeasesContext, partition: Partition): Displacement | undefined {
	const jobs = activeJobs(state, partition);
	if (partition.item.kind === 'dry' || jobs.length < ownCapacity(state)) return undefined;
	const queued = jobs.length > ownCapacity(state) ? queuedJobToDisplace(state, partition, jobs) : undefined;
	if (queued !== undefined) return queued;
	// Keep a backup as long as possible, because it saves its partition if the primary fails.
	if (!pastNoReturn(state, partition, -ONE_PROOF_TENTHS)) return undefined;
	const backup = partitionsOf(state, competingJobs(state, partition)).find((other) => isRedundantBackup(state, other));
	return backup === undefined ? undefined : { work: backup.item.id, why: 'due-work-first' };
}

function queuedJobToDisplace(
	state: LeasesContext,
	partition: Partition,
	jobs: readonly Job[],
): Displacement | undefined {
	const newestFirst = jobs.filter(isQueued).sort((a, b) => b.startedAt - a.startedAt);
	const queued = partitionsOf(state, newestFirst);
	const lessUrgent = queued.filter((other) => hasPriority(state, partition, other));
	if (lessUrgent.length > 0) return { work: leastUrgent(state, lessUrgent), why: 'earlier-close-first' };
	const blocked = roomFor(state, partition) > 0 ? queued.filter((other) => roomFor(state, other) < 0) : [];
	return blocked.length > 0 ? { work: leastUrgent(state, blocked), why: 'idle-slot-first' } : undefined;
}

function leastUrgent(state: LeasesContext, partitions: readonly Partition[]): WorkId {
	return partitions.reduce((a, b) => (hasPriority(state, a, b) ? b : a)).item.id;
}

function partitionsOf(state: LeasesContext, jobs: readonly Job[]): readonly Partition[] {
	return jobs.flatMap((job) => state.partitions.get(job.work) ?? []);
}

/** True if this node's job backs up an earlier lease that is making progress. */
function isRedundantBackup(state: LeasesContext, partition: Partition): boolean {
	const job = state.jobs.get(partition.item.id);
	if (job?.backup !== true || job.phase === 'verify') return false;
	return liveLeases(state, partition).some(
		(held) => (!held.lease.backup || held.lease.term < job.term) && !isSlow(state, partition, held),
	);
}

/** Frees a slot for a real partition by releasing a dry run, or a job whose partition is no longer due. */
export function releaseExpendable(state: LeasesContext, partition: Partition): void {
	const jobs = ordinaryJobs(state);
	if (partition.item.kind === 'dry' || jobs.length < ownCapacity(state)) return;
	const expendable = jobs.find(({ work }) => {
		const other = state.partitions.get(work);
		return other !== undefined && (other.item.kind === 'dry' || isRejected(state, other));
	});
	if (expendable !== undefined) releaseJob(state, expendable.work, 'withdrawn', 'due-work-first');
}

/**
 * An early proof skips missing sectors before it has to, and may have to be made again anyway. Cancels the least
 * advanced one that keeps the partition from a slot. Returns true if there was one.
 */
function cancelEarlyProof(state: LeasesContext, partition: Partition, load: Load): boolean {
	if (state.jobs.get(partition.item.id)?.early === true) return false;
	const early: Job[] = [];
	for (const slot of timelySlots(state, partition)) {
		const work = state.slots.busy.get(slot);
		if (work === undefined) continue;
		const job = state.jobs.get(work);
		const other = state.partitions.get(work);
		// A cancelled proof is about to free this slot.
		if (job?.slot !== slot) return false;
		if (job.early && other !== undefined && !isLatestStart(state, other, load)) early.push(job);
	}
	const [leastAdvanced] = early.sort((a, b) => a.permille - b.permille);
	if (leastAdvanced !== undefined) releaseJob(state, leastAdvanced.work, 'withdrawn', 'complete-first');
	return leastAdvanced !== undefined;
}

/**
 * Frees a slot for the partition. An early proof always gives way. Another proof of lower priority does so if the
 * partition cannot wait and may go first. Of several, it is the one that started last.
 */
export function preempt(state: LeasesContext, partition: Partition, load: Load): void {
	if (state.jobs.get(partition.item.id)?.reserve != null) return;
	if (partition.item.kind === 'dry' || cancelEarlyProof(state, partition, load)) return;
	if (canWaitForSlot(state, partition, load)) return;
	const cancellable: Job[] = [];
	for (const slot of timelySlots(state, partition)) {
		const job = state.jobs.get(state.slots.busy.get(slot) ?? partition.item.id);
		// This slot is free or about to be.
		if (job?.slot !== slot) return;
		const other = state.partitions.get(job.work);
		if (other === undefined || !hasPriority(state, partition, other)) continue;
		if (bestResult(state, partition) === null) {
			// A first proof may go ahead of one that can start again later.
			if (!mayProveFirst(state, partition, other)) continue;
			if (shouldFinishFirst(state, partition, other, job.proveAt, slot)) continue;
		} else {
			// A second, better proof must end in time to be sent, and the cancelled partition must still fit after it.
			if (!wouldBeSent(state, partition, slotProofMs(state, partition, slot))) continue;
			if (!fitsAfterBetterProofs(state, other, load)) continue;
		}
		cancellable.push(job);
	}
	const [youngest] = cancellable.sort((a, b) => (b.proveAt ?? state.now) - (a.proveAt ?? state.now));
	if (youngest !== undefined) releaseJob(state, youngest.work, 'withdrawn', 'earlier-close-first');
}

/**
 * A partition waits until its point of no return, and longer if another copy is running. A better proof that nobody else
 * makes does not wait: when storage returns, several held proofs must be repeated, and the load counts none of them.
 */
function canWaitForSlot(state: LeasesContext, partition: Partition, load: Load): boolean {
	const leases = liveLeases(state, partition);
	if (bestResult(state, partition) !== null && leases.length === 0) return false;
	return !allLeasesStalled(state, partition, load, leases);
}

/**
 * A proof past its own point of no return may have no time to start again. So it is cancelled only if it matters less:
 * it is in a backlog or unconfirmed (`tierOf`).
 */
function mayProveFirst(state: LeasesContext, partition: Partition, other: Partition): boolean {
	return tierOf(state, partition) < tierOf(state, other) || !pastNoReturn(state, other);
}

/** True if the proof of `other` is at least half done and waiting for it does not make the partition late. */
function shouldFinishFirst(
	state: Uses<'peers' | 'slots' | 'durations'>,
	partition: Partition,
	other: Partition,
	proveAt: number | null,
	slot: string,
): boolean {
	const otherMs = slotProofMs(state, other, slot);
	if (proveAt === null || !isReached(state, proveAt + Math.floor(otherMs / 2))) return false;
	const leftMs = Math.max(0, proveAt + otherMs - state.now);
	const ownMs = slotProofMs(state, partition, slot);
	// Cancel nothing for a partition that is late either way.
	return isInTime(state, partition, leftMs + ownMs) || !isInTime(state, partition, ownMs);
}

/**
 * Gives a reserve slot the partitions that the mesh's other slots cannot finish in time. The heartbeat does not count
 * reserve slots, so no peer waits for one.
 *
 * Once a second, `scheduleReserves` predicts which partitions will be late, and lets an idle reserve slot take one. A
 * slot is timed once the duration of its proofs has been measured.
 *
 * Invariant: a timed reserve slot takes a partition only if it would end in time, and before the other slots would.
 *
 * Example: the GPU needs 10 minutes per proof, and the CPU in reserve 25. Four partitions have 36 minutes. The GPU would
 * finish the last after 40, so the CPU takes that one.
 */

import { limits } from '../../../domain/limits.ts';
import { isClosed, type Partition, raisePartitionAlarm, timeLeftMs } from '../../deadlines/index.ts';
import { isSynced, ranking, scaleByHealth } from '../../membership/index.ts';
import { clearAlarm, isReached, longEpochMs, setTimer } from '../../runtime/index.ts';
import {
	eligibleReserves,
	eligibleSlots,
	evenChanceMs,
	hasFailedLast,
	hasFailedRetry,
	isInTime,
	isTimed,
	measuredMs,
	nodeProofMs,
	pastNoReturn,
	slotProofMs,
} from '../../slots/index.ts';
import { HUNG, releaseJob } from '../jobs.ts';
import { ownLease } from '../peers/conflicts.ts';
import { isOnPace } from '../peers/expiry.ts';
import { latePartitions, type PartitionEnd } from '../planning/late-partitions.ts';
import type { Load } from '../planning/load.ts';
import { isSlotStalled } from '../planning/running-proofs.ts';
import { needsProof, uncoveredPartitions } from '../planning/unproven.ts';
import type { Job, LeasesContext } from '../state.ts';
import { hasIdleSlot } from './capacity.ts';
import { acquireLease } from './claim.ts';
import { mayTakeInReserve } from './eligibility.ts';

/** An idle reserve slot compares the unproven partitions with the other slots this often. */
const RESERVE_CHECK_MS = 1_000;
/** The latest start of a reserve slot allows this long for `limits.reserveWaitEpochs` and for gathering. */
const RESERVE_LEAD_EPOCHS = 3;
/** Slots that fail or hang get this many proof times to recover: enough to detect a hang and retry once. */
const RESERVE_PATIENCE_PROOFS = 4;

/** Returns true if this node took a lease. */
export function scheduleReserves(state: LeasesContext, load: Load): boolean {
	clearAlarms(state);
	const { reserve, slots } = state;
	if (slots.reserves.length === 0) return false;
	if (!load.partitions.some((partition) => needsProof(state, partition))) {
		reserve.shortAt = null;
		return false;
	}
	if (!isReached(state, reserve.checkAt)) return false;
	reserve.checkAt = state.now + RESERVE_CHECK_MS;
	setTimer(state, reserve.checkAt);
	const jobs = state.jobs.values().filter((job) => job.reserve !== null);
	for (const job of jobs) if (shouldGiveBack(state, job)) releaseJob(state, job.work, 'withdrawn', 'idle-slot-first');
	const idle = slots.reserves.filter((slot) => !slots.busy.has(slot) && !jobs.some((job) => job.reserve === slot));
	const isWithinQuota = jobs.length < (state.roster.byId.get(state.config.self)?.slots ?? 0);
	return idle.length > 0 && isWithinQuota && isSynced(state) && takeLatePartition(state, idle, load);
}

/**
 * Ordinary slots that fail or hang may recover, so this plans twice (mesh-slots.ts). The `late` partitions miss the
 * safety margin even if they do, and are taken first. The `maybeLate` ones miss it only otherwise, so they wait for
 * that recovery while they can. `shortAt` is since when the slots have been short.
 */
function takeLatePartition(state: LeasesContext, idle: readonly string[], load: Load): boolean {
	const partitions = uncoveredPartitions(state, load.partitions);
	const maybeLate = latePartitions(state, partitions, 'wary');
	const shortAt = maybeLate.length === 0 ? null : (state.reserve.shortAt ?? state.now);
	state.reserve.shortAt = shortAt;
	if (shortAt === null) return false;
	const late = latePartitions(state, partitions, 'hopeful');
	for (const slot of idle) {
		const surelyLate = choosePartition(state, slot, late, load);
		const partition = surelyLate ?? choosePartition(state, slot, unableToWait(state, slot, maybeLate, shortAt), load);
		if (partition === undefined || !isReached(state, shortAt + turnDelayMs(state, partition))) continue;
		const { id } = partition.item;
		// A node has one job per partition, so a job in an ordinary slot must end first.
		const job = state.jobs.get(id);
		if (job?.slot != null && isSlotStalled(state, job.slot)) releaseJob(state, id, 'failed', HUNG);
		else if (job !== undefined) releaseJob(state, id, 'withdrawn', 'moved-to-reserve');
		acquireLease(state, partition, true, null, { slot, reason: surelyLate ? 'slots-short' : 'slots-in-doubt' });
		state.reserve.taken.set(slot, id);
		const reason = surelyLate ? 'the other slots are out of service or overloaded' : 'the other slots fail or hang';
		raisePartitionAlarm(state, 'reserve-in-use', slot, { work: id, reason });
		return true;
	}
	return false;
}

/**
 * The partitions that should wait no longer for a failing or hung slot to recover. The wait lasts a few proof times
 * from `lateSince`. It ends sooner if the reserve slots must start now to finish in time.
 */
function unableToWait(
	state: LeasesContext,
	slot: string,
	late: readonly PartitionEnd[],
	lateSince: number,
): readonly PartitionEnd[] {
	const leadMs = RESERVE_LEAD_EPOCHS * longEpochMs(state.clock);
	return late.filter(({ partition }, position) => {
		const { proofType } = partition.item;
		if (isReached(state, lateSince + RESERVE_PATIENCE_PROOFS * nodeProofMs(state, partition))) return true;
		const proofMs = measuredMs(state, proofType, slot);
		// An untimed slot has no known time to spare.
		if (proofMs === undefined) return true;
		const leftMs = timeLeftMs(state, partition);
		// The proofs that each reserve slot must make in a row to get to this partition, but no more than still fit.
		const rounds = Math.min(Math.ceil((position + 1) / state.slots.reserves.length), Math.floor(leftMs / proofMs));
		return leftMs <= Math.max(1, rounds) * proofMs + leadMs;
	});
}

/**
 * Picks a late partition for the reserve slot. The slot must finish it in time, and sooner than the ordinary slots
 * would. An untimed slot counts as fast enough. The earliest close wins, and then the last position in the queue.
 */
function choosePartition(
	state: LeasesContext,
	slot: string,
	late: readonly PartitionEnd[],
	load: Load,
): Partition | undefined {
	const candidates = late.filter(({ partition, endMs }) => {
		if (!eligibleReserves(state, partition).includes(slot)) return false;
		// With no other slot at all, an even chance is worth the attempt.
		const estimateMs = endMs === Infinity ? evenChanceMs : measuredMs;
		const proofMs = estimateMs(state, partition.item.proofType, slot) ?? 0;
		if (!mayReplaceJob(state, partition, slot)) return false;
		return proofMs < endMs && isInTime(state, partition, proofMs) && mayTakeInReserve(state, partition, load);
	});
	const firstClose = candidates[0]?.partition.item.close;
	return candidates.findLast(({ partition }) => partition.item.close === firstClose)?.partition;
}

/** A reserve slot that is untimed, or whose own latest proof failed, takes a job only from a slot that has stopped working. */
function mayReplaceJob(state: LeasesContext, partition: Partition, reserve: string): boolean {
	const job = state.jobs.get(partition.item.id);
	const isReserveReliable = isTimed(state, partition, reserve) && !hasFailedLast(state, reserve);
	if (job === undefined || isReserveReliable) return true;
	return job.slot !== null && (hasFailedRetry(state, job.slot) || isSlotStalled(state, job.slot));
}

/** Provers start in rank order, so that the reserve slots of two nodes do not both cover one missing proof. */
function turnDelayMs(state: LeasesContext, { item }: Partition): number {
	const rank = ranking(state, item.id, 'prover', item.miner).indexOf(state.config.self);
	const stepsMs = Math.min(rank, limits.rankSteps) * scaleByHealth(state, limits.rankStepMs);
	return limits.reserveWaitEpochs * longEpochMs(state.clock) + stepsMs;
}

/**
 * A node has one job per partition. So a reserve slot that is behind gives its job to a healthy idle slot of this node,
 * at that slot's point of no return.
 */
function shouldGiveBack(state: LeasesContext, job: Job): boolean {
	const partition = state.partitions.get(job.work);
	if (partition === undefined || job.phase === 'verify' || !hasIdleSlot(state)) return false;
	return eligibleSlots(state, partition).some((slot) => {
		const proofMs = slotProofMs(state, partition, slot);
		if (state.slots.busy.has(slot) || hasFailedLast(state, slot)) return false;
		const isSilent = state.now - job.progressAt > proofMs;
		const isBehind = job.phase !== 'prove' || isSilent || !isOnPace(state, partition, ownLease(state, job.work));
		return isBehind && pastNoReturn(state, partition, 0, proofMs) && isInTime(state, partition, proofMs);
	});
}

/**
 * `reserve-in-use` lasts until the partition's deadline closes. If it ended with the proof, it could be too short to be
 * notified, and would be raised again for each partition.
 */
function clearAlarms(state: LeasesContext): void {
	for (const [slot, work] of state.reserve.taken) {
		const partition = state.partitions.get(work);
		if (partition !== undefined && !isClosed(state, partition)) continue;
		state.reserve.taken.delete(slot);
		clearAlarm(state, 'reserve-in-use', slot);
	}
}

/**
 * A reserve slot is a slow prover, such as the CPU beside a GPU, that works only when the mesh's ordinary slots cannot
 * finish in time. The heartbeat does not count reserve slots, so no peer waits for one.
 *
 * Once a second, `scheduleReserves` predicts which partitions the ordinary slots will finish too late. An idle reserve
 * slot then takes one of them; reserve-choice.ts says which.
 *
 * Example: the GPU needs 10 minutes per proof, and the CPU in reserve 25. Four partitions have 36 minutes. The GPU would
 * finish the last after 40, so the CPU takes that one.
 */

import { limits } from '../../../domain/limits.ts';
import { isClosed, type Partition, raisePartitionAlarm } from '../../deadlines/index.ts';
import { isSynced, ranking, scaleByHealth } from '../../membership/index.ts';
import { clearAlarm, isReached, longEpochMs, setTimer } from '../../runtime/index.ts';
import { eligibleSlots, hasFailedLast, isInTime, pastNoReturn, slotProofMs } from '../../slots/index.ts';
import { HUNG, releaseJob } from '../jobs.ts';
import { ownLease } from '../peers/conflicts.ts';
import { isOnPace } from '../peers/expiry.ts';
import { latePartitions } from '../planning/late-partitions.ts';
import type { Load } from '../planning/load.ts';
import { isSlotStalled } from '../planning/running-proofs.ts';
import { needsProof, uncoveredPartitions } from '../planning/unproven.ts';
import type { Job, LeasesContext } from '../state.ts';
import { hasIdleSlot } from './capacity.ts';
import { acquireLease } from './claim.ts';
import { choosePartition, unableToWait } from './reserve-choice.ts';

/** An idle reserve slot compares the unproven partitions with the other slots this often. */
const RESERVE_CHECK_MS = 1_000;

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
	for (const job of jobs) {
		if (shouldGiveBack(state, job)) releaseJob(state, job.work, 'withdrawn', 'idle-slot-first');
	}
	const idle = slots.reserves.filter((slot) => !slots.busy.has(slot) && !jobs.some((job) => job.reserve === slot));
	// The roster limits a node's leases. Its reserve slots may hold as many again.
	const isWithinQuota = jobs.length < (state.roster.byId.get(state.config.self)?.slots ?? 0);
	return idle.length > 0 && isWithinQuota && isSynced(state) && takeLatePartition(state, idle, load);
}

/**
 * An ordinary slot that fails or hangs may still recover, so we predict twice: with such slots, and without them.
 *
 * - A partition that is late even with them is taken at once.
 * - A partition that is late only without them waits for their recovery, for as long as it can.
 */
function takeLatePartition(state: LeasesContext, idleSlots: readonly string[], load: Load): boolean {
	const partitions = uncoveredPartitions(state, load.partitions);
	const lateWithoutRecovery = latePartitions(state, partitions, 'wary');
	if (lateWithoutRecovery.length === 0) {
		state.reserve.shortAt = null;
		return false;
	}
	state.reserve.shortAt ??= state.now;
	const lateSince = state.reserve.shortAt;
	const lateAnyway = latePartitions(state, partitions, 'hopeful');
	for (const slot of idleSlots) {
		const surelyLate = choosePartition(state, slot, lateAnyway, load);
		const partition =
			surelyLate ?? choosePartition(state, slot, unableToWait(state, slot, lateWithoutRecovery, lateSince), load);
		if (partition === undefined || !isReached(state, lateSince + turnDelayMs(state, partition))) continue;
		startInReserve(state, slot, partition, surelyLate !== undefined);
		return true;
	}
	return false;
}

function startInReserve(state: LeasesContext, slot: string, partition: Partition, isSurelyLate: boolean): void {
	const { id } = partition.item;
	// A node has one job per partition, so a job in an ordinary slot must end first.
	const job = state.jobs.get(id);
	if (job?.slot != null && isSlotStalled(state, job.slot)) releaseJob(state, id, 'failed', HUNG);
	else if (job !== undefined) releaseJob(state, id, 'withdrawn', 'moved-to-reserve');
	acquireLease(state, partition, true, null, { slot, reason: isSurelyLate ? 'slots-short' : 'slots-in-doubt' });
	state.reserve.taken.set(slot, id);
	const reason = isSurelyLate ? 'the other slots are out of service or overloaded' : 'the other slots fail or hang';
	raisePartitionAlarm(state, 'reserve-in-use', slot, { work: id, reason });
}

/** Provers start in rank order, so that the reserve slots of two nodes do not both cover one missing proof. */
function turnDelayMs(state: LeasesContext, { item }: Partition): number {
	const rank = ranking(state, item.id, 'prover', item.miner).indexOf(state.config.self);
	const stepsMs = Math.min(rank, limits.rankSteps) * scaleByHealth(state, limits.rankStepMs);
	return limits.reserveWaitEpochs * longEpochMs(state.clock) + stepsMs;
}

/**
 * An ordinary slot of this node may become idle while a reserve slot still has the job. Only one of them can have it.
 * The reserve slot keeps it until the last moment at which the idle slot could start and finish in time. It then gives
 * the job back if it has not begun to prove, reports no progress, or is too slow.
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

/**
 * Decides what a job does about sectors that no holder delivers. It skips them if `whySkip` allows that and the proof
 * is worth making. Otherwise it releases its lease, so that other partitions can use the prover until the next try.
 *
 * Example: a storage node with 500 of a partition's sectors is offline. While there is time, the job ends as
 * `incomplete`, and a new one asks again after a pause. When time runs out, the job waits for a slot, asks once more,
 * and then proves the other sectors.
 */

import { Bitfield } from '../../../domain/bitfield.ts';
import { limits } from '../../../domain/limits.ts';
import { type Partition, raisePartitionAlarm } from '../../deadlines/index.ts';
import { backedSkips, bestResult, isReopened, objectedSectors, spendObjections } from '../../proofs/index.ts';
import { isReached, logDecision } from '../../runtime/index.ts';
import { ownCapacity } from '../../slots/index.ts';
import { countDueJobs } from '../claiming/capacity.ts';
import { releaseJob } from '../jobs.ts';
import type { Load } from '../planning/load.ts';
import { areSlotsReserved, pickSlot } from '../proving/assign-slots.ts';
import { preempt } from '../proving/preemption.ts';
import { releaseUnobtainable } from '../requests/request-reports.ts';
import { claimOf, type Job, type LeasesContext, type Uses } from '../state.ts';
import { makeLastCall } from './gather-again.ts';
import { type Gather, reachableHolders } from './gather-sources.ts';
import { finishGather } from './gather-streams.ts';
import { whySkip, withoutReachableHolder } from './missing-sectors.ts';

/** How long a gather waits for a holder to connect, for example after a restart or split. */
export const GATHER_HOLDER_MS = 5_000;

/**
 * A job for a better proof first fetches only the sectors that an objection says are readable again. If none arrives,
 * the proof would be no better. Returns those sectors, or none once any skipped sector has arrived.
 */
export function awaitedObjections(state: Uses<'results' | 'objections'>, job: Job, partition: Partition): Bitfield {
	const skipped = bestResult(state, partition)?.result.skipped ?? Bitfield.empty;
	return skipped.intersect(job.gathered).size > 0 ? Bitfield.empty : objectedSectors(state, partition);
}

/** Call it when none of the sectors that the job awaits can be obtained. It may add a free slot to `keptSlots`. */
export function skipOrRelease(
	state: LeasesContext,
	gather: Gather,
	missing: Bitfield,
	load: Load,
	keptSlots: Set<string>,
): void {
	const { job, partition, lateness } = gather;
	const mayStillConnect = !isReached(state, job.startedAt + GATHER_HOLDER_MS);
	if (mayStillConnect && withoutReachableHolder(state, partition, missing).size > 0) return;
	const bestSkips = bestResult(state, partition)?.result.skipped;
	if (bestSkips !== undefined && awaitedObjections(state, job, partition).size > 0) {
		// None of the sectors that were said to be readable again has arrived, so a new proof would be no better.
		releaseIncomplete(state, job, partition, bestSkips, 'objection-unfounded');
		return;
	}
	if (partition.item.kind === 'request') {
		// A proof for the miner software never skips. The software is told which sectors are unreadable instead.
		releaseUnobtainable(state, job, partition, missing, load);
		return;
	}

	noteMissing(state, job, partition, missing);
	const reason = whySkip(state, partition, missing, load, lateness.late, keptSlots);
	// An early proof skips before it has to, so it may only use a slot that no other job needs.
	const early = reason === 'prover-idle';
	const slot = areSlotsReserved(state, job, partition, load) ? undefined : pickSlot(state, partition, load, keptSlots);
	const isSlotUnneeded = slot !== undefined && countDueJobs(state) <= ownCapacity(state);
	if (reason === null || (early && !isSlotUnneeded)) {
		releaseIncomplete(state, job, partition, missing, 'holders-exhausted');
		return;
	}
	const obstacle = whyNotProveRest(state, job, missing, bestSkips);
	if (obstacle !== null) {
		if (obstacle === 'nothing-left-to-prove') noteNothingGathered(state, partition, missing);
		releaseIncomplete(state, job, partition, missing, obstacle);
		return;
	}

	// The job will skip, but settles which sectors only when it has a slot and has asked once more (gather-again.ts).
	if (slot === undefined) {
		job.lastCallAt = null;
		preempt(state, partition, load);
	} else if (makeLastCall(state, gather, missing)) {
		keptSlots.add(slot);
	} else {
		logDecision(state, 'skip', reason, { work: partition.item.id, facts: { sectors: missing.size } });
		job.early = early;
		finishGather(state, job, missing);
	}
}

/** `bestSkips` holds the sectors that the best known result skips. */
function whyNotProveRest(
	state: Uses<'identity'>,
	job: Job,
	missing: Bitfield,
	bestSkips: Bitfield | undefined,
): 'key-cloned' | 'nothing-left-to-prove' | 'not-better' | null {
	if (state.identity.cloned) return 'key-cloned';
	if (job.gathered.size === 0) return 'nothing-left-to-prove';
	return bestSkips !== undefined && missing.size >= bestSkips.size ? 'not-better' : null;
}

function noteNothingGathered(state: LeasesContext, partition: Partition, { size }: Bitfield): void {
	claimOf(state, partition).nothingGathered = true;
	if (bestResult(state, partition) !== null || partition.posted) return;
	raisePartitionAlarm(state, 'nothing-left-to-prove', partition.item.id, { sectors: size, count: size });
}

/** The wait for the missing sectors starts again whenever some of them have arrived. */
function noteMissing(state: Uses<'claims'>, job: Job, partition: Partition, missing: Bitfield): void {
	const claim = claimOf(state, partition);
	if (claim.missingAt === null || missing.size < (claim.missing?.size ?? 0)) claim.missingAt = state.now;
	claim.missing = missing;
	claim.nothingGathered &&= job.gathered.size === 0;
}

function releaseIncomplete(state: LeasesContext, job: Job, partition: Partition, missing: Bitfield, why: string): void {
	const claim = claimOf(state, partition);
	claim.missing = missing;
	claim.lastHolder = null;
	// After a broken stream, one longer pause gives a prover with a better link its turn.
	const pauseMs = limits.gatherPauseMs * (job.streamBroke && claim.incomplete === 0 ? 2 : 1);
	// Retry after a pause, because a disk or network can recover without notice.
	for (const id of reachableHolders(state, partition, missing)) claim.exhausted.set(id, state.now + pauseMs);
	claim.incomplete++;
	// A holder objects only once for each sector. So a failed attempt ends the objection only if the holders have also
	// signed a refusal. Otherwise the partition stays reopened for the next try.
	if (isReopened(state, partition)) spendObjections(state, partition, backedSkips(state, partition, missing));
	releaseJob(state, job.work, 'incomplete', why);
}

/** Decides what to do about sectors that no holder delivers. */

import { Bitfield } from '../../domain/bitfield.ts';
import { limits } from '../../domain/limits.ts';
import { type Partition, raisePartitionAlarm } from '../deadlines/index.ts';
import { isReachable } from '../membership/index.ts';
import { backedSkips, bestResult, isReopened, objectedSectors, spendObjections } from '../proofs/index.ts';
import { isReached, logDecision } from '../runtime/index.ts';
import { holdersOf, holdingsOf } from '../sectors/index.ts';
import { pickSlot } from './assign-slots.ts';
import { allStreamsStalled, finishGather } from './gather-streams.ts';
import { releaseJob } from './jobs.ts';
import type { Load } from './load.ts';
import { preempt } from './preemption.ts';
import { releaseUnobtainable } from './request-reports.ts';
import { claimOf, type Job, type LeasesContext, type Uses } from './state.ts';

/**
 * `missing` are all sectors not gathered. Of those, `unobtainable` have no holder left to ask and `later` can be
 * requested later.
 */
interface Shortfall {
	readonly unobtainable: Bitfield;
	readonly later: Bitfield;
	readonly missing: Bitfield;
}

/**
 * Skips the missing sectors if all their holders refused them or the latest start time has come. Otherwise releases the
 * lease for a later retry.
 */
export function skipOrRelease(
	state: LeasesContext,
	job: Job,
	partition: Partition,
	shortfall: Shortfall,
	late: boolean,
	load: Load,
): void {
	const { unobtainable, later, missing } = shortfall;
	const isEarly = !isReached(state, job.startedAt + limits.gatherHolderMs);
	if (isEarly && unobtainable.subtract(withReachableHolder(state, partition, unobtainable)).size > 0) return;
	if (objectedSectors(state, partition).intersect(unobtainable).size > 0) {
		releaseIncomplete(state, job, partition, unobtainable, 'objection-unfounded');
		return;
	}
	const others = missing.subtract(unobtainable);
	const backed = backedSkips(state, partition, unobtainable).size === unobtainable.size;
	if (others.size > 0 && !(late && later.size === 0 && allStreamsStalled(state, job))) return;
	if (partition.item.kind === 'request') {
		releaseUnobtainable(state, job, partition, missing, load);
		return;
	}
	if (!backed && !late) {
		releaseIncomplete(state, job, partition, missing, 'holders-exhausted');
		return;
	}
	if (state.identity.cloned) {
		releaseIncomplete(state, job, partition, missing, 'key-cloned');
		return;
	}
	if (job.gathered.size === 0) {
		const isUnproven = bestResult(state, partition) === null && !partition.posted;
		if (isUnproven) raisePartitionAlarm(state, 'nothing-left-to-prove', partition.item.id, { sectors: missing.size });
		claimOf(state, partition).nothingGathered = true;
		releaseIncomplete(state, job, partition, missing, 'nothing-left-to-prove');
		return;
	}
	const best = bestResult(state, partition)?.result.skipped.size;
	if (best !== undefined && missing.size >= best) {
		releaseIncomplete(state, job, partition, missing, 'not-better');
		return;
	}
	// Do not skip before a slot is free, because the holders may still come back.
	if (pickSlot(state, partition) === undefined) {
		preempt(state, partition, load);
		return;
	}
	logDecision(state, 'skip', backed ? 'refused-by-all-holders' : 'latest-start-time', {
		work: partition.item.id,
		facts: { sectors: missing.size },
	});
	finishGather(state, job, missing);
}

function withReachableHolder(
	state: Uses<'roster' | 'peers' | 'extensions' | 'holdings'>,
	{ item: { miner } }: Partition,
	sectors: Bitfield,
): Bitfield {
	const reachable = holdersOf(state, miner, sectors).filter((id) => isReachable(state, id));
	return reachable.reduce(
		(all, id) => all.union(holdingsOf(state, id, miner)?.intersect(sectors) ?? Bitfield.empty),
		Bitfield.empty,
	);
}

function releaseIncomplete(state: LeasesContext, job: Job, partition: Partition, missing: Bitfield, why: string): void {
	const claim = claimOf(state, partition);
	claim.missing = missing;
	for (const id of holdersOf(state, partition.item.miner, missing)) {
		if (!isReachable(state, id)) continue;
		// Retry after a pause, because a disk or network can recover without notice.
		claim.exhausted.set(id, state.now + limits.gatherPauseMs);
	}
	claim.incomplete++;
	if (isReopened(state, partition)) spendObjections(state, partition, missing);
	releaseJob(state, job.work, 'incomplete', why);
}

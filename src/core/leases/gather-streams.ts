/** Starts and tracks a job's vanilla proof streams. */

import { Bitfield } from '../../domain/bitfield.ts';
import { limits } from '../../domain/limits.ts';
import type { EventOf, GatherShare } from '../api.ts';
import type { Partition } from '../deadlines/index.ts';
import { emit, isReached, longEpochMs, type Runtime } from '../runtime/index.ts';
import { noteFailedAttempt } from '../sectors/index.ts';
import { releaseJob } from './jobs.ts';
import type { Job, Share, Uses } from './state.ts';

/** Starts one stream per share. The peers must have no pending sectors. */
export function startStreams(
	state: Runtime,
	job: Job,
	partition: Partition,
	shares: readonly GatherShare[],
	broadcast: boolean,
): void {
	for (const { peer, sectors } of shares) {
		job.shares.set(peer, {
			pending: sectors,
			askedAt: state.now,
			progressAt: state.now,
			started: false,
			received: 0,
			broadcast,
			openStreams: 1 + (job.shares.get(peer)?.openStreams ?? 0),
		});
	}
	if (shares.length > 0) emit(state, { type: 'gather', work: partition.item, shares });
}

export function onGathered(state: Uses<'jobs'>, { work: id, peer, ok, failed }: EventOf<'gathered'>): void {
	const job = state.jobs.get(id);
	if (job?.phase !== 'gather') return;
	job.gathered = job.gathered.union(ok);
	if (ok.size > 0) job.progressAt = state.now;
	const bad = Bitfield.of(failed.map(({ sector }) => sector));
	const definite = failed.filter(({ code }) => code !== 'unavailable');
	if (definite.length > 0) job.rejected = job.rejected.union(Bitfield.of(definite.map(({ sector }) => sector)));
	const share = job.shares.get(peer);
	if (share !== undefined) {
		share.pending = share.pending.subtract(ok).subtract(bad);
		share.progressAt = state.now;
		share.started ||= ok.size > 0;
		share.received += ok.size;
	}
	// A holder that cannot tell yet is retried like one whose stream broke.
	const isUnavailable = definite.length === 0;
	if (bad.size > 0) noteFailedAttempt(state, job.attempts, peer, bad, isUnavailable, isUnavailable);
	state.dirty = true;
}

/** Counts undelivered sectors as failed attempts, unless the stream broke after making progress. */
export function onGatherEnded(state: Uses<'jobs'>, { work: id, peer, code }: EventOf<'gather-ended'>): void {
	const job = state.jobs.get(id);
	const share = job?.shares.get(peer);
	if (job === undefined || share === undefined) return;
	share.openStreams--;
	if (share.openStreams > 0) return;
	job.shares.delete(peer);
	state.dirty = true;
	// The holder is not asked for sectors that the spool or another stream has supplied.
	const undelivered = share.pending.subtract(job.gathered);
	if (undelivered.size === 0) return;
	job.streamBroke ||= code !== null;
	if (code !== null && share.started) return;
	noteFailedAttempt(state, job.attempts, peer, undelivered, code !== null);
}

export function onGatherLost(
	state: Uses<'partitions' | 'slots' | 'jobs' | 'claims' | 'released'>,
	{ work: id, code }: EventOf<'gather-lost'>,
): void {
	const job = state.jobs.get(id);
	if (job === undefined || job.phase === 'verify') return;
	releaseJob(state, id, 'failed', code);
}

export function allStreamsStalled(state: Runtime, job: Job): boolean {
	return [...job.shares.values()].every((share) => share.pending.size === 0 || isStalled(state, share));
}

/**
 * A stream that has delivered nothing yet may be queued at the holder. It gets the reader's timeout, up to half of the
 * safety margin.
 */
export function isStalled(state: Runtime, { started, progressAt }: Share): boolean {
	const halfMarginMs = Math.floor((limits.marginEpochs * longEpochMs(state.clock)) / 2);
	const queuedMs = Math.max(limits.gatherStallMs, Math.min(limits.gatherSilenceMs, halfMarginMs));
	return isReached(state, progressAt + (started ? limits.gatherStallMs : queuedMs));
}

export function finishGather(state: Runtime, job: Job, skipped: Bitfield): void {
	if (job.shares.size > 0) emit(state, { type: 'gather-stop', work: job.work, keep: true, ready: true });
	for (const id of job.shares.keys()) job.shares.delete(id);
	job.skipped = skipped;
	job.phase = 'ready';
	job.gatheredAt = state.now;
	job.progressAt = state.now;
	state.dirty = true;
}

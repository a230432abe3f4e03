/**
 * Starts and tracks a job's vanilla proof streams. A share is the sectors that the job has asked one holder for. The
 * runner reports each batch (`onGathered`), the end of each stream (`onGatherEnded`), and a failure of the local spool
 * (`onGatherLost`).
 */

import { Bitfield } from '../../../domain/bitfield.ts';
import type { NodeId } from '../../../domain/ids.ts';
import type { EventOf, GatherShare } from '../../api.ts';
import type { Partition } from '../../deadlines/index.ts';
import { emit, type Runtime } from '../../runtime/index.ts';
import { noteFailedAttempt } from '../../sectors/index.ts';
import { releaseJob } from '../jobs.ts';
import type { Job, Share, Uses } from '../state.ts';

/** Starts one stream per share. The peers must have no pending sectors. */
export function startStreams(
	state: Runtime,
	job: Job,
	partition: Partition,
	shares: readonly GatherShare[],
	kind: Share['kind'],
): void {
	for (const { peer, sectors } of shares) {
		job.shares.set(peer, {
			pending: sectors,
			askedAt: state.now,
			progressAt: state.now,
			started: false,
			received: 0,
			kind,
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
	// `unavailable` means that the holder cannot tell yet, so it is no evidence against the sector.
	const definite = failed.filter(({ code }) => code !== 'unavailable');
	if (definite.length > 0) job.rejected = job.rejected.union(Bitfield.of(definite.map(({ sector }) => sector)));
	const share = job.shares.get(peer);
	if (share !== undefined) {
		share.pending = share.pending.subtract(ok).subtract(bad);
		share.progressAt = state.now;
		share.started ||= ok.size > 0;
		share.received += ok.size;
	}
	if (bad.size > 0) noteFailedAttempt(state, job.attempts, peer, bad, definite.length === 0);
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

export function pendingAt(job: Job, peer: NodeId): Bitfield {
	return job.shares.get(peer)?.pending ?? Bitfield.empty;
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

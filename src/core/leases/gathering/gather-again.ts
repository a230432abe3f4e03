/**
 * A storage node that has failed to deliver a sector may succeed later, because a disk can return without notice. So a
 * job asks such a node again, in two ways:
 *
 * - While the job waits for a slot or for other sectors, it repeats the request after a pause (`keepAsking`).
 * - Just before it starts a proof with skips, it asks once more and waits for the answer (`makeLastCall`). We name this
 *   request the last call. A node that has only just answered does not get it.
 *
 * Invariant: a sector is skipped only after a recent failure to get it, unless the deadline leaves no time to ask.
 *
 * A node that has failed may also hang, so an ordinary repeat does not delay the proof. Once a repeat has delivered a
 * sector, the job waits for it as for any other request (gather-patience.ts).
 *
 * Example: two partitions share one slot, and a disk with half of their sectors is gone at the latest start.
 *
 *     0:00    the first proof starts with skips; the second job asks again every 20 s
 *     9:55    the disk returns, just after one of these requests
 *     10:00   the slot is free; the last call delivers, and the second proof skips nothing
 */

import type { Bitfield } from '../../../domain/bitfield.ts';
import { limits } from '../../../domain/limits.ts';
import { isReached } from '../../runtime/index.ts';
import { type FailedAttempts, GATHER_RETRY_MS, isLikelyHolder, type Source } from '../../sectors/index.ts';
import { claimOf, type Uses } from '../state.ts';
import { LEAST_ANSWER_MS } from './gather-patience.ts';
import { canAsk, type Gather } from './gather-sources.ts';
import { pendingAt, startStreams } from './gather-streams.ts';

type Context = Uses<'roster' | 'peers' | 'claims'>;

interface FailedHolder extends Source {
	readonly attempts: FailedAttempts;
	readonly sectors: Bitfield;
}

/** Repeats the failed requests for the sectors, each after a pause. */
export function keepAsking(state: Context, gather: Gather, sectors: Bitfield): void {
	for (const holder of failedHolders(state, gather, sectors)) {
		const { failedAt, retryAt } = holder.attempts;
		askAgain(state, gather, holder, Math.max(retryAt, failedAt + limits.gatherPauseMs));
	}
}

/** Begins or continues the last call for the sectors. Returns true while the job must wait for an answer. */
export function makeLastCall(state: Context, gather: Gather, sectors: Bitfield): boolean {
	const { job, lateness } = gather;
	job.lastCallAt ??= state.now;
	const { lastCallAt } = job;
	const isOutOfTime = lateness.lastChance || (lateness.veryLate && isReached(state, lastCallAt + LEAST_ANSWER_MS));
	if (isOutOfTime) return false;
	let isWaiting = false;
	for (const holder of failedHolders(state, gather, sectors)) {
		const staleAt = holder.attempts.failedAt + GATHER_RETRY_MS;
		const hasRecentAnswer = staleAt > Math.max(lastCallAt, answerCountsAt(state, gather, holder));
		if (hasRecentAnswer) continue;
		askAgain(state, gather, holder, staleAt);
		if (!isHung(state, gather, holder)) isWaiting = true;
	}
	return isWaiting;
}

/** True if the holder has left a request unfinished for too long. */
function isHung(state: Context, { job }: Gather, { id }: FailedHolder): boolean {
	const share = job.shares.get(id);
	return share !== undefined && share.pending.size > 0 && isReached(state, share.askedAt + limits.gatherStallMs);
}

/**
 * The earliest time at which the holder's failure can justify a skip. Usually that is the start of the job.
 *
 * But a holder may answer that it cannot tell yet, for example while a disk spins up. A late job has no time for a
 * second proof, so its skips are final. It therefore gives such a holder the normal time for a request, counted from
 * when the sectors were first missed.
 */
function answerCountsAt(state: Context, { job, partition, lateness }: Gather, { attempts }: FailedHolder): number {
	if (!lateness.late || !attempts.inconclusive) return job.startedAt;
	return Math.min(job.startedAt, claimOf(state, partition).missingAt ?? job.startedAt) + limits.gatherShareMs;
}

/**
 * The members that have failed to deliver some of the wanted sectors, and are worth asking again. A member is not if it
 * is no likely holder and has clearly answered that it lacks them.
 */
function failedHolders(state: Context, { job, partition, sources }: Gather, wanted: Bitfield): readonly FailedHolder[] {
	return sources.flatMap((source) => {
		const attempts = job.attempts.get(source.id);
		if (attempts === undefined || !(isLikelyHolder(source) || attempts.inconclusive)) return [];
		const sectors = wanted.intersect(attempts.once);
		return sectors.size > 0 && canAsk(state, source, partition.item.miner) ? [{ ...source, attempts, sectors }] : [];
	});
}

/** Sends the request once `at` is reached, unless the holder is still working on one. */
function askAgain(state: Context, { job, partition }: Gather, { id, found, sectors }: FailedHolder, at: number): void {
	if (pendingAt(job, id).size > 0 || !isReached(state, at)) return;
	startStreams(state, job, partition, [{ peer: id, found, sectors }], 'repeat');
}

/**
 * Asks holders again for the sectors that they have failed to deliver, because a disk can return without notice.
 *
 * Invariant: a skip rests on current answers. A job repeats its requests for as long as it waits for a slot or for other
 * sectors. Just before it starts a proof with skips, it asks each failed holder once more, unless that holder has only
 * just answered. This request is the last call.
 *
 * A holder that has failed may hang or flap, so it gets little time. Until a repeated request delivers a sector, only
 * the last call waits for it. From then on it is a stream like any other (gather-patience.ts).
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
	if (lateness.lastChance || (lateness.veryLate && isReached(state, lastCallAt + LEAST_ANSWER_MS))) return false;
	let isWaiting = false;
	for (const holder of failedHolders(state, gather, sectors)) {
		// A holder's answer is current until `staleAt`. If it was current when the last call began, it needs no repeat.
		const staleAt = holder.attempts.failedAt + GATHER_RETRY_MS;
		if (staleAt > Math.max(lastCallAt, answerCountsAt(state, gather, holder))) continue;
		askAgain(state, gather, holder, staleAt);
		const share = job.shares.get(holder.id);
		const isHung =
			share !== undefined && share.pending.size > 0 && isReached(state, share.askedAt + limits.gatherStallMs);
		isWaiting ||= !isHung;
	}
	return isWaiting;
}

/**
 * A holder that cannot tell yet may only be slow to read. After the latest start no better proof follows, so such an
 * answer counts only once the sectors have had the normal time of a gather.
 */
function answerCountsAt(state: Context, { job, partition, lateness }: Gather, { attempts }: FailedHolder): number {
	if (!lateness.late || !attempts.inconclusive) return job.startedAt;
	return Math.min(job.startedAt, claimOf(state, partition).missingAt ?? job.startedAt) + limits.gatherShareMs;
}

/** Leaves out the members that list no sector of the partition and have answered that they lack these. */
function failedHolders(state: Context, { job, partition, sources }: Gather, wanted: Bitfield): readonly FailedHolder[] {
	return sources.flatMap((source) => {
		const attempts = job.attempts.get(source.id);
		if (attempts === undefined || !(isLikelyHolder(source) || attempts.inconclusive)) return [];
		const sectors = wanted.intersect(attempts.once);
		return sectors.size > 0 && canAsk(state, source, partition.item.miner) ? [{ ...source, attempts, sectors }] : [];
	});
}

function askAgain(state: Context, { job, partition }: Gather, { id, found, sectors }: FailedHolder, at: number): void {
	if (pendingAt(job, id).size > 0 || !isReached(state, at)) return;
	startStreams(state, job, partition, [{ peer: id, found, sectors }], 'repeat');
}

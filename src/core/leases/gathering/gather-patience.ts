/**
 * Decides how long a job waits for its running streams. A skipped sector becomes faulty, but a proof that starts too
 * late loses the whole partition. So the job waits for less as the close comes nearer:
 *
 *     stage         from when                                  the job waits for
 *     on time                                                  every stream
 *     late          the proofs would end at close - 8          streams that have not stalled
 *     very late     the proofs would end at close - 4          streams that are nearly done
 *     last chance   this proof alone would end at close - 3    no stream
 *
 * At every stage, a new job gets `limits.gatherShareMs` for streams that keep delivering. It would otherwise have
 * nothing to prove.
 *
 * A stream is one request to a storage node for vanilla proofs, and a `Share` is its progress. gather.ts gets each
 * job's stage from `queuedJobs`, and then asks `assessStreams` which sectors may still arrive.
 */

import { Bitfield } from '../../../domain/bitfield.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { type Partition, tierOf } from '../../deadlines/index.ts';
import { isReached, longEpochMs, type Runtime } from '../../runtime/index.ts';
import { eligibleSlots, nodeProofMs } from '../../slots/index.ts';
import { jobsByUrgency } from '../claiming/capacity.ts';
import { isQueued } from '../jobs.ts';
import { isLatestStart, type Load, mustStart, neededMs } from '../planning/load.ts';
import type { Job, LeasesContext, Share } from '../state.ts';
import type { Lateness, QueuedJob } from './gather-sources.ts';

/** The time that a storage member gets to answer the last request before a skip, even if the job is very late. */
export const LEAST_ANSWER_MS = 2_000;

/** What a job's running streams will deliver. A slow stream's sectors are expected, but are not in flight. */
export interface Streams {
	/** Sectors that need not be requested from another holder. */
	readonly inFlight: Bitfield;
	/** Sectors that are worth waiting for, and so are not skipped. */
	readonly expected: Bitfield;
	/** Those of them that the stream's peer lists. */
	readonly promised: Bitfield;
	/** The peers for whose streams the job no longer waits. */
	readonly abandoned: ReadonlySet<NodeId>;
}

/** The jobs without a slot, most urgent first. A job is also late if a late job waits behind it for the same slots. */
export function queuedJobs(state: LeasesContext, load: Load): readonly QueuedJob[] {
	const queue = jobsByUrgency(state)
		.filter(({ job }) => isQueued(job))
		.map(({ job, partition }) => ({ job, partition, ...ownLateness(state, job, partition, load) }));
	return queue.map(({ job, partition }, i) => {
		const affected = queue.slice(i).filter((other) => other.job === job || holdsUp(state, partition, other.partition));
		const late = affected.some((other) => other.late);
		const veryLate = affected.some((other) => other.veryLate);
		const lastChance = veryLate && mustStart(state, partition, nodeProofMs(state, partition), limits.lastEpochs);
		return { job, partition, lateness: { late, veryLate, lastChance } };
	});
}

/**
 * True if the two partitions compete for a slot. An ordinary job never hurries for a backlog or an unconfirmed
 * partition (`tierOf`).
 */
function holdsUp(state: LeasesContext, partition: Partition, other: Partition): boolean {
	if (tierOf(state, partition) < tierOf(state, other)) return false;
	const eligible = eligibleSlots(state, other);
	return eligibleSlots(state, partition).some((name) => eligible.includes(name));
}

function ownLateness(state: LeasesContext, job: Job, partition: Partition, load: Load): Omit<Lateness, 'lastChance'> {
	const late = isLatestStart(state, partition, load);
	// Once this gather has had its normal time, also count the other partitions that need the slots.
	const provingMs = hasHadNormalTime(state, job) ? neededMs(state, partition, load) : nodeProofMs(state, partition);
	return { late, veryLate: late && mustStart(state, partition, provingMs, limits.marginEpochs / 2) };
}

function hasHadNormalTime(state: Runtime, job: Job): boolean {
	return isReached(state, job.startedAt + limits.gatherShareMs);
}

export function assessStreams(state: LeasesContext, queued: QueuedJob): Streams {
	const { job, lateness } = queued;
	let inFlight = Bitfield.empty;
	let expected = Bitfield.empty;
	let promised = Bitfield.empty;
	const abandoned = new Set<NodeId>();
	for (const [peer, share] of job.shares) {
		const hasTime = hasTimeFor(state, queued, share);
		if (!hasTime || (lateness.late && isStalled(state, share))) abandoned.add(peer);
		// This holder has failed before, so nothing is expected of it until it delivers.
		if (share.kind === 'repeat' && !share.started) continue;
		// The job's age counts as well, because a stream that keeps breaking and restarting always looks new.
		if (!isSlow(state, share) && (hasTime || !hasHadNormalTime(state, job))) inFlight = inFlight.union(share.pending);
		if (abandoned.has(peer)) continue;
		expected = expected.union(share.pending);
		if (share.kind === 'listed') promised = promised.union(share.pending);
	}
	return { inFlight, expected, promised, abandoned };
}

/** True if the job's stage lets it wait for the stream, provided that the stream has not stalled. */
function hasTimeFor(state: LeasesContext, { partition, lateness }: QueuedJob, share: Share): boolean {
	if (!lateness.veryLate) return true;
	if (lateness.lastChance) return false;
	const isJustAsked = share.kind === 'search' && !isReached(state, share.askedAt + LEAST_ANSWER_MS);
	return isJustAsked || isNearlyDone(state, partition, share);
}

/** A slow stream keeps running, but its sectors are also requested from other holders. */
function isSlow(state: Runtime, { askedAt, progressAt }: Share): boolean {
	return isReached(state, Math.min(progressAt + limits.gatherStallMs, askedAt + limits.gatherShareMs));
}

/**
 * A stream that has delivered nothing yet may be queued at the holder. It gets the reader's timeout, up to half of the
 * safety margin.
 */
function isStalled(state: Runtime, { started, progressAt }: Share): boolean {
	const halfMarginMs = Math.floor((limits.marginEpochs * longEpochMs(state.clock)) / 2);
	const firstSectorMs = Math.max(limits.gatherStallMs, Math.min(limits.gatherSilenceMs, halfMarginMs));
	return isReached(state, progressAt + (started ? limits.gatherStallMs : firstSectorMs));
}

/**
 * True if the stream will finish within half a proof time at its current rate. Waiting costs less than skipping healthy
 * sectors.
 */
function isNearlyDone(state: LeasesContext, partition: Partition, { pending, askedAt, received }: Share): boolean {
	const maxWaitMs = Math.floor(nodeProofMs(state, partition) / 2);
	// At its rate so far, the stream still needs age * pending / received. That is within `maxWaitMs` up to an age of
	// `maxAgeMs`. A stream that is already older than `maxWaitMs` gets no more time either.
	const maxAgeMs = Math.floor((received * maxWaitMs) / Math.max(1, pending.size));
	return !isReached(state, askedAt + Math.min(maxWaitMs, maxAgeMs) + 1);
}

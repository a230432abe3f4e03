/**
 * Follows a running proof to its end. A finished proof is verified locally before it is published.
 *
 * In the usual case, the runner's events arrive in this order:
 *
 *     onProveProgress       the job's progress goes into this node's heartbeat
 *     onProved              the slot is free again, and the proof goes to the verifier
 *     onOwnProofVerified    the job ends, and its result is published
 *
 * A job ends sooner if its prover fails (`onProveFailed`), or if a peer's result arrives first (`onBestResult`).
 */

import { resultHash } from '../../../codec/mesh/work-id.ts';
import { limits } from '../../../domain/limits.ts';
import type { EventOf } from '../../api.ts';
import { type Partition, raisePartitionAlarm } from '../../deadlines/index.ts';
import { publish } from '../../membership/index.ts';
import { acceptResult, type BestResult, hasUnbackedSkip } from '../../proofs/index.ts';
import { clearAlarm, emit, isReached, markRecordChanged, type Runtime } from '../../runtime/index.ts';
import { refusalsToAttach } from '../../sectors/index.ts';
import {
	eligibleSlots,
	forgetUnfinished,
	freeSlot,
	isTimed,
	learnDuration,
	pastNoReturn,
	resetDurations,
} from '../../slots/index.ts';
import { noteCrash } from '../claiming/quarantine.ts';
import { CRASHED, INVALID_PROOF, noteUnfinishedProof, releaseJob, stopJob } from '../jobs.ts';
import { allLeasesStalled } from '../peers/copies.ts';
import { liveLeases } from '../peers/expiry.ts';
import type { Load } from '../planning/load.ts';
import { claimOf, forgetShortfall, type Job, type LeasesContext, type Uses } from '../state.ts';

const PERMILLE = 1_000;
/** A proof can still be restarted this many tenths of T after the point of no return. */
const IN_TIME_TENTHS = 4;

export function onProveProgress(state: Uses<'jobs'>, event: EventOf<'prove-progress'>): void {
	const { work, slot, permille } = event;
	const job = state.jobs.get(work);
	if (job?.phase !== 'prove' || job.slot !== slot) return;
	// Proving time counts from the prover's first progress report.
	job.proveAt ??= state.now;
	job.progressAt = state.now;
	const bounded = Math.max(0, Math.min(PERMILLE, Math.floor(permille)));
	if (bounded > job.permille) {
		job.permille = bounded;
		markRecordChanged(state);
	}
}

export function onProved(
	state: Uses<'partitions' | 'refusals' | 'slots' | 'jobs'>,
	{ work: id, slot, proof, proveMs, engineChanged, untimed }: EventOf<'proved'>,
): void {
	freeSlot(state, id, slot);
	const job = state.jobs.get(id);
	const partition = state.partitions.get(id);
	if (job?.phase !== 'prove' || job.slot !== slot || partition === undefined) return;
	forgetUnfinished(state, partition.item.proofType, slot);
	job.phase = 'verify';
	job.engineChanged = engineChanged === true;
	job.timed &&= untimed !== true;
	job.permille = PERMILLE;
	job.progressAt = state.now;
	job.hash = resultHash(proof, job.skipped);
	job.result = {
		work: id,
		proof,
		skipped: job.skipped,
		refusals: refusalsToAttach(state, partition, job.skipped),
		proveMs,
	};
	markRecordChanged(state);
	verifyOwn(state, job, partition);
}

function verifyOwn(state: Runtime, job: Job, partition: Partition): void {
	if (job.result === null || job.hash === null) return;
	const { proof, skipped } = job.result;
	emit(state, { type: 'verify', work: partition.item, hash: job.hash, proof, skipped });
}

/** Applies a verification to this node's own proof, and publishes the result if it is valid. */
export function onOwnProofVerified(
	state: LeasesContext,
	partition: Partition,
	{ hash, verdict }: EventOf<'verified'>,
): void {
	const job = state.jobs.get(partition.item.id);
	if (job?.phase !== 'verify' || job.hash !== hash || job.result === null) return;
	if (verdict === 'unavailable') {
		// Keep the proof and retry the verifier.
		job.verifyAt = state.now + limits.verifyRetryMs;
		return;
	}
	if (verdict === 'bad') {
		raisePartitionAlarm(state, 'bad-result', state.config.self, { work: partition.item.id });
		releaseJob(state, job.work, 'unverified', INVALID_PROOF);
		return;
	}
	learnProofTime(state, partition, job);
	// End the lease and publish the result in the same step, so that peers do not see an unclaimed partition. If the
	// proof skips sectors, the spool is kept, because a better proof would need the same vanilla proofs.
	stopJob(state, job.work, job.skipped.size > 0);
	const envelope = publish(state, { kind: 'res', body: job.result });
	const best = acceptResult(state, partition, { envelope, raw: null }, hash, false);
	if (best !== null) onBestResult(state, partition, best);
}

export function retryOwnVerifications(state: Uses<'partitions' | 'jobs'>): void {
	for (const [id, job] of state.jobs) {
		const partition = state.partitions.get(id);
		if (partition === undefined || job.verifyAt === null || !isReached(state, job.verifyAt)) continue;
		job.verifyAt = null;
		verifyOwn(state, job, partition);
	}
}

/** Reacts to a new best result. The local job stops unless it may still skip fewer sectors. */
export function onBestResult(state: LeasesContext, partition: Partition, { result, statement }: BestResult): void {
	const history = state.provers.get(statement.envelope.from);
	if (history !== undefined) history.yields = 0;
	clearAlarm(state, 'crashing-partition', partition.item.id);
	clearAlarm(state, 'nothing-left-to-prove', partition.item.id);
	forgetShortfall(claimOf(state, partition));
	const job = state.jobs.get(partition.item.id);
	if (job === undefined) return;
	// A job that still gathers may yet get a skipped sector, unless all its holders have confirmed that it is unreadable.
	const mayBeBetter =
		job.phase === 'gather' ? hasUnbackedSkip(state, partition, result.skipped) : job.skipped.size < result.skipped.size;
	if (!mayBeBetter) releaseJob(state, job.work, 'lost', 'result-known');
}

/** Only valid proofs are sampled, because an invalid one may have taken no time. */
function learnProofTime(state: Uses<'durations'>, { item: { proofType } }: Partition, job: Job): void {
	if (job.reserve !== null) return;
	if (job.engineChanged) resetDurations(state, proofType);
	if (!job.timed) return;
	// Cap the gather time, so that one slow holder does not distort the estimate.
	const gatherMs = Math.min((job.gatheredAt ?? job.startedAt) - job.startedAt, limits.gatherShareMs);
	learnDuration(state, proofType, gatherMs + (job.result?.proveMs ?? 0));
}

export function onProveFailed(state: LeasesContext, event: EventOf<'prove-failed'>): void {
	const { work, slot, code, device } = event;
	freeSlot(state, work, slot);
	const job = state.jobs.get(work);
	const partition = state.partitions.get(work);
	if (code === CRASHED && partition !== undefined) noteCrash(state, partition, slot);
	if (job?.phase === 'prove' && job.slot === slot) releaseJob(state, work, 'failed', code, device);
}

/**
 * An untimed slot is one whose speed has not been measured, so it may be far too slow. Releases the proofs that such a
 * slot may not finish, so that an idle timed slot can take them.
 */
export function moveToTimedSlots(state: LeasesContext, load: Load): void {
	for (const [id, job] of state.jobs) {
		const partition = state.partitions.get(id);
		if (job.phase !== 'prove' || partition === undefined) continue;
		if (job.reserve === null && shouldMoveToTimedSlot(state, partition, job, load)) {
			noteUnfinishedProof(state, partition, job);
			releaseJob(state, id, 'withdrawn', 'idle-slot-first');
		}
	}
}

/**
 * True at the last moment to move a proof, less than half done, from an untimed slot to an idle timed one. A proof
 * stays while a peer has a copy, because this node might not claim the partition again.
 */
function shouldMoveToTimedSlot(
	state: LeasesContext,
	partition: Partition,
	{ slot, permille }: Job,
	load: Load,
): boolean {
	if (slot === null || permille >= PERMILLE / 2 || isTimed(state, partition, slot)) return false;
	const hasIdleTimedSlot = eligibleSlots(state, partition).some(
		(name) => !state.slots.busy.has(name) && isTimed(state, partition, name),
	);
	if (!hasIdleTimedSlot || pastNoReturn(state, partition, IN_TIME_TENTHS)) return false;
	return allLeasesStalled(state, partition, load, liveLeases(state, partition));
}

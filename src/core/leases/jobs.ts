/** Starts, stops and releases this node's jobs. */

import type { ReleaseReason } from '../../codec/mesh/lease.ts';
import { Bitfield } from '../../domain/bitfield.ts';
import type { WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { EventOf } from '../api.ts';
import type { Partition } from '../deadlines/index.ts';
import { wasPaused } from '../membership/index.ts';
import { emit, logDecision, longEpochMs, markRecordChanged, SortedMap } from '../runtime/index.ts';
import { eligibleSlots, learnUnfinished } from '../slots/index.ts';
import { claimOf, type Job, type LeasesContext, type Uses } from './state.ts';

/** Failure codes of a proof attempt. See also ports/prover.ts. */
export const CRASHED = 'prover-crashed';
const REFUSED = 'prover-failed';
export const HUNG = 'prover-hung';
export const INVALID_PROOF = 'own-proof-does-not-verify';
/** After these failures the partition prefers another slot. Crashes are counted separately (quarantine.ts). */
const SLOT_FAULTS: readonly string[] = [REFUSED, HUNG, INVALID_PROOF];
/** After these releases the gathered vanilla proofs are still good, and a later job resumes from them. */
const SPOOL_KEPT: readonly ReleaseReason[] = ['incomplete', 'withdrawn', 'shutdown'];
/** The checker process died. The spool is intact. */
const CHECKER_DIED = 'check-unavailable';

/** True if the job does not occupy a slot yet. */
export function isQueued({ phase }: Job): boolean {
	return phase === 'gather' || phase === 'ready';
}

/** The jobs that need one of the ordinary slots. */
export function ordinaryJobs(state: Uses<'jobs'>): readonly Job[] {
	return state.jobs.values().filter(({ reserve }) => reserve === null);
}

export function createJob(
	state: Uses<'jobs'>,
	partition: Partition,
	{ term, backup, replaces, reserve }: Pick<Job, 'term' | 'backup' | 'replaces' | 'reserve'>,
): void {
	state.jobs.set(partition.item.id, {
		work: partition.item.id,
		term,
		backup,
		replaces,
		reserve,
		startedAt: state.now,
		phase: 'gather',
		permille: 0,
		gathered: Bitfield.empty,
		rejected: Bitfield.empty,
		shares: new SortedMap(),
		attempts: new SortedMap(),
		lastCallAt: null,
		skipped: Bitfield.empty,
		early: false,
		streamBroke: false,
		gatheredAt: null,
		slot: null,
		proveAt: null,
		engineChanged: false,
		timed: true,
		progressAt: state.now,
		result: null,
		hash: null,
		verifyAt: null,
	});
	state.dirty = true;
}

/** Cancels the job's proof and streams, and drops its lease. */
export function stopJob(state: Uses<'jobs'>, id: WorkId, keepSpool: boolean, isHung = false): void {
	const job = state.jobs.get(id);
	if (job === undefined) return;
	if (job.phase === 'prove' && job.slot !== null) {
		emit(state, { type: 'prove-cancel', work: id, slot: job.slot, ...(isHung && { hung: true }) });
	}
	emit(state, { type: 'gather-stop', work: id, keep: keepSpool });
	state.jobs.delete(id);
	markRecordChanged(state);
	state.dirty = true;
}

/**
 * Ends a job without a result. After a failure, this node backs off from the partition. Peers see `reason` in the
 * heartbeat record, and `why` is the detailed code for the log. `device` is set if the GPU failed, in which case the
 * vanilla proofs are still good.
 */
export function releaseJob(
	state: Uses<'partitions' | 'slots' | 'jobs' | 'claims' | 'released'>,
	id: WorkId,
	reason: ReleaseReason,
	why: string,
	device?: EventOf<'prove-failed'>['device'],
): void {
	const partition = state.partitions.get(id);
	const slot = state.jobs.get(id)?.slot ?? null;
	const keepSpool = SPOOL_KEPT.includes(reason) || why === CHECKER_DIED || device !== undefined;
	stopJob(state, id, keepSpool, why === HUNG);
	const others = state.released.filter((entry) => entry.work !== id);
	state.released = [{ work: id, reason }, ...others].slice(0, limits.recordEnded);
	logDecision(state, 'release', why, { work: id, facts: { reason } });
	if (partition === undefined) return;
	if (reason === 'failed' || reason === 'unverified') {
		const claim = claimOf(state, partition);
		const doublings = Math.min(claim.failures++, limits.failedDoublings);
		const maxMs = Math.max(limits.failedMs, longEpochMs(state.clock));
		claim.retryAt = state.now + Math.min(limits.failedMs * 2 ** doublings, maxMs);
		if (why === HUNG) claim.hangs++;
		if (slot !== null && SLOT_FAULTS.includes(why)) {
			claim.failedIn = [...claim.failedIn, slot].slice(-limits.crashesKept);
		}
	}
}

/** A slot has returned to service, so the cause of the earlier failures may be gone. */
export function endBackoffs(state: Uses<'claims'>): void {
	for (const claim of state.claims.values()) claim.retryAt = Math.min(claim.retryAt, state.now);
}

/** Releases every lease at shutdown, so that peers need not wait for them to expire. */
export function releaseAll(state: Uses<'partitions' | 'slots' | 'jobs' | 'claims' | 'released'>): void {
	for (const id of state.jobs.keys()) releaseJob(state, id, 'shutdown', 'node-stops');
}

/** Releases queued jobs that no slot in service accepts. A running proof fails by itself when its slot dies. */
export function releaseSlotless(state: LeasesContext): void {
	for (const [id, job] of state.jobs) {
		const partition = state.partitions.get(id);
		if (!isQueued(job) || partition === undefined) continue;
		const hasSlot =
			job.reserve === null ? eligibleSlots(state, partition).length > 0 : state.slots.reserves.includes(job.reserve);
		if (!hasSlot) releaseJob(state, id, 'withdrawn', 'no-slot');
	}
}

/** After a pause of this node, the durations of its current jobs are not valid samples. */
export function discardTimings(state: Uses<'jobs'>): void {
	for (const job of state.jobs.values()) job.timed = false;
}

/** The time that an abandoned proof has run counts towards its slot's planning time. */
export function noteUnfinishedProof(
	state: Uses<'liveness' | 'slots'>,
	{ item }: Partition,
	{ phase, slot, proveAt, timed }: Job,
): void {
	if (phase !== 'prove' || slot === null || proveAt === null) return;
	// After a pause, the close may be noticed before the tick that calls `discardTimings`.
	if (!timed || wasPaused(state)) return;
	learnUnfinished(state, item.proofType, slot, state.now - proveAt);
}

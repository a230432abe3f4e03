/**
 * Starts the proof of a job that has gathered its vanilla proofs. gather.ts calls `assignSlot` for each such job, the
 * most urgent first. It picks a free slot, or tries to free one (preemption.ts).
 *
 * The slot itself chooses the engine and detects hangs, but does not know the other work. So the `prove` effect also
 * tells it how much time there is (api/effects.ts).
 *
 * Example: one slot is free, and a job for the next deadline is ready. A job for the open deadline is still gathering,
 * and would be late if it had to wait for a whole proof. So the slot stays free for it.
 */

import { limits } from '../../../domain/limits.ts';
import { type Partition, timeLeftMs } from '../../deadlines/index.ts';
import { bestResult } from '../../proofs/index.ts';
import { emit, logDecision, longEpochMs, shortEpochMs } from '../../runtime/index.ts';
import {
	eligibleSlots,
	generality,
	isFailing,
	measuredMs,
	occupySlot,
	slotProofMs,
	spareMs,
	watchdogMs,
} from '../../slots/index.ts';
import { hasPriority, jobsByUrgency } from '../claiming/capacity.ts';
import { keepsCrashing } from '../claiming/quarantine.ts';
import { isLatestStart, type Load, neededMs, needsEverySlot, ownRounds } from '../planning/load.ts';
import { timelySlots } from '../planning/timely-slots.ts';
import { claimOf, type Job, type LeasesContext, type Uses } from '../state.ts';
import { preempt } from './preemption.ts';

/** Starts the job's proof if a slot is free. More urgent jobs keep the free slots in `keptSlots`. */
export function assignSlot(
	state: LeasesContext,
	job: Job,
	partition: Partition,
	load: Load,
	keptSlots: ReadonlySet<string>,
): void {
	if (areSlotsReserved(state, job, partition, load)) return;
	const slot = pickSlot(state, partition, load, keptSlots);
	if (slot === undefined) {
		preempt(state, partition, load);
		return;
	}
	job.slot = slot;
	job.phase = 'prove';
	job.progressAt = state.now;
	occupySlot(state, job.work, slot);
	emit(state, {
		type: 'prove',
		work: partition.item,
		slot,
		skipped: job.skipped,
		attempts: attemptsBefore(state, partition),
		spareMs: spareMs(state, partition, job.reserve === null ? undefined : slotProofMs(state, partition, slot)),
		leftMs: allowedMs(state, partition, load, slot),
		fitMs: fitMs(state, partition, load),
		usualMs: watchdogMs(state, partition, slot) ?? null,
	});
	logDecision(state, 'prove', slot, { work: job.work, facts: { skipped: job.skipped.size } });
}

/**
 * How long the proof may take, so that it and the waiting partitions can still land. A partition that keeps crashing
 * need not leave time for the others, because a slower engine may be its only chance.
 */
function allowedMs(state: LeasesContext, partition: Partition, load: Load, slot: string): number {
	const leftMs = untilLastChanceMs(state, partition);
	const othersMs = neededMs(state, partition, load) - slotProofMs(state, partition, slot);
	return keepsCrashing(state, partition) ? leftMs : leftMs - Math.max(0, othersMs);
}

/** The time until a proof can no longer land, which includes most of the safety margin. */
function untilLastChanceMs(state: LeasesContext, partition: Partition): number {
	return timeLeftMs(state, partition) + (limits.marginEpochs - limits.lastEpochs) * shortEpochMs(state.clock);
}

/**
 * How long each of this node's proofs may take, if all waiting partitions are to land. A reserve slot gets all the
 * time that is left, because it only has to finish the partition that it has taken.
 */
function fitMs(state: LeasesContext, partition: Partition, load: Load): number {
	const leftMs = untilLastChanceMs(state, partition);
	const isReserve = state.jobs.get(partition.item.id)?.reserve !== null;
	return isReserve ? leftMs : Math.floor(leftMs / ownRounds(state, partition, load, leftMs));
}

/** True if the free slots must be kept for more urgent jobs that are still gathering and cannot wait for this proof. */
export function areSlotsReserved(state: LeasesContext, { reserve }: Job, partition: Partition, load: Load): boolean {
	const free = timelySlots(state, partition).filter((name) => !state.slots.busy.has(name));
	const [slot] = free;
	if (slot === undefined || reserve !== null) return false;
	const proofMs = slotProofMs(state, partition, slot);
	const waiting = jobsByUrgency(state).filter(({ job, partition: other }) => {
		const gathersFirstProof = job.phase === 'gather' && !job.backup && bestResult(state, other) === null;
		if (!gathersFirstProof || !hasPriority(state, other, partition)) return false;
		const needsSameSlot = eligibleSlots(state, other).some((name) => free.includes(name));
		return needsSameSlot && isLatestStart(state, other, load, longEpochMs(state.clock), proofMs);
	});
	return waiting.length >= free.length;
}

/**
 * Picks the free slot in which the partition failed least, then a healthy, restricted and fast one. After a failure it
 * waits for an untried slot, unless the deadline needs every slot.
 */
export function pickSlot(
	state: LeasesContext,
	partition: Partition,
	load: Load,
	keptSlots?: ReadonlySet<string>,
): string | undefined {
	const reserve = state.jobs.get(partition.item.id)?.reserve ?? null;
	if (reserve !== null) return state.slots.busy.has(reserve) ? undefined : reserve;
	const failedSlots = [...claimOf(state, partition).crashes, ...claimOf(state, partition).failedIn];
	const failuresIn = (name: string): number => failedSlots.filter((slot) => slot === name).length;
	const proofMs = (name: string): number =>
		measuredMs(state, partition.item.proofType, name) ?? Number.MAX_SAFE_INTEGER;
	const eligible = [...timelySlots(state, partition)].sort(
		(a, b) =>
			failuresIn(a) - failuresIn(b) ||
			Number(isFailing(state, a)) - Number(isFailing(state, b)) ||
			generality(state, a) - generality(state, b) ||
			proofMs(a) - proofMs(b),
	);
	const best = eligible.find((name) => !state.slots.busy.has(name) && !keptSlots?.has(name));
	const hasUntriedSlot = eligible.some((name) => failuresIn(name) === 0);
	if (best === undefined || failuresIn(best) === 0 || !hasUntriedSlot) return best;
	return needsEverySlot(state, partition, load) ? best : undefined;
}

/** Local hangs plus long attempts by peers. Each one doubles the time before a proof counts as hung. */
function attemptsBefore(state: Uses<'claims'>, partition: Partition): number {
	const { hangs, slowProvers } = claimOf(state, partition);
	return hangs + slowProvers.length;
}

/**
 * Compares the planning time T (planning-time.ts) with the time left. The point of no return is the last safe moment to
 * start a proof: close - margin - 1.6 x T. A proof that starts then ends before the safety margin, even if it takes 60%
 * longer than planned.
 *
 * Example: a deadline closes at epoch 160, the margin is 8 epochs, and T is 10. The point of no return is 136.
 */

import { limits } from '../../domain/limits.ts';
import { closesWithin, type Partition, timeLeftMs } from '../deadlines/index.ts';
import { isWithin, longEpochMs, type Runtime, shortEpochMs } from '../runtime/index.ts';
import { nodeProofMs, type Timings } from './estimates.ts';
import type { Uses } from './state.ts';

/** One or two proofs may have been slow by chance, so fewer than this never make a node decline a partition. */
const MIN_SAMPLES = 3;

/** True if less time is left than the fastest local proof took. */
export function closesBeforeAnyProof(state: Uses<'durations'>, partition: Partition): boolean {
	const known = state.durations.get(partition.item.proofType)?.known ?? [];
	if (known.length < MIN_SAMPLES) return false;
	return closesWithin(state, partition, Math.min(...known));
}

/**
 * True from the point of no return on. `tenths` moves that moment later by tenths of T: in the example, 4 gives 140.
 */
export function pastNoReturn(
	state: Timings,
	partition: Partition,
	tenths: number = 0,
	proofMs: number = nodeProofMs(state, partition),
): boolean {
	const ms = noReturnMs(proofMs, tenths);
	return isWithin(state, partition.item.close - limits.marginEpochs, ms, shortEpochMs(state.clock)) ?? false;
}

/** Milliseconds until the point of no return. Zero after it, or while no epoch is known. */
export function spareMs(state: Timings, partition: Partition, proofMs: number = nodeProofMs(state, partition)): number {
	return Math.max(0, timeLeftMs(state, partition) - noReturnMs(proofMs, 0));
}

function noReturnMs(proofMs: number, tenths: number): number {
	return Math.floor((proofMs * (16 - tenths)) / 10);
}

/** True if a proof that takes `ms` leaves enough epochs for its message to land. */
export function isInTime(state: Runtime, partition: Partition, ms: number): boolean {
	return !closesWithin(state, partition, ms + limits.lastEpochs * longEpochMs(state.clock));
}

/**
 * Compares the planning time T with the time left. The point of no return is the last safe moment to start a proof:
 * close - margin - 1.6 x T.
 */

import { limits } from '../../domain/limits.ts';
import { closesWithin, type Partition, timeLeftMs } from '../deadlines/index.ts';
import { isWithin, longEpochMs, type Runtime, shortEpochMs } from '../runtime/index.ts';
import { nodeProofMs } from './estimates.ts';
import type { Uses } from './state.ts';

/** A single proof may have been slow for a passing reason. */
const MIN_SAMPLES = 3;

/** True if less time is left than the fastest local proof took. */
export function closesBeforeAnyProof(state: Uses<'durations'>, partition: Partition): boolean {
	const known = state.durations.get(partition.item.proofType)?.known ?? [];
	if (known.length < MIN_SAMPLES) return false;
	return closesWithin(state, partition, Math.min(...known));
}

/** True from `tenths` / 10 x T after the point of no return. */
export function pastNoReturn(
	state: Uses<'peers' | 'slots' | 'durations'>,
	partition: Partition,
	tenths: number,
	proofMs: number = nodeProofMs(state, partition),
): boolean {
	const ms = noReturnMs(proofMs, tenths);
	return isWithin(state, partition.item.close - limits.marginEpochs, ms, shortEpochMs(state.clock)) ?? false;
}

/** Milliseconds until the point of no return. Zero after it, or while no epoch is known. */
export function spareMs(
	state: Uses<'peers' | 'slots' | 'durations'>,
	partition: Partition,
	proofMs: number = nodeProofMs(state, partition),
): number {
	return Math.max(0, timeLeftMs(state, partition) - noReturnMs(proofMs, 0));
}

function noReturnMs(proofMs: number, tenths: number): number {
	return Math.floor((proofMs * (16 - tenths)) / 10);
}

/** True if a proof that takes `ms` leaves enough epochs for its message to land. */
export function isInTime(state: Runtime, partition: Partition, ms: number): boolean {
	return !closesWithin(state, partition, ms + limits.lastEpochs * longEpochMs(state.clock));
}

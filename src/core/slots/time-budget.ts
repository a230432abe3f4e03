/**
 * Compares the planning time T with the time left. The point of no return is the last safe moment to start a proof:
 * close - margin - 1.6 x T.
 */

import { limits } from '../../domain/limits.ts';
import { closesWithin, type Partition, timeLeftMs } from '../deadlines/index.ts';
import { isWithin, longEpochMs, type Runtime, shortEpochMs } from '../runtime/index.ts';
import { isNearlyAsFast, measuredMs, nodeProofMs } from './estimates.ts';
import { eligibleSlots } from './filters.ts';
import type { Uses } from './state.ts';

/** A single proof may have been slow for a passing reason. */
const MIN_SAMPLES = 3;

/** True if less time is left than the fastest local proof took. */
export function isTooLate(state: Uses<'durations'>, partition: Partition): boolean {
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

/**
 * The eligible slots that would finish in time, or all of them if none would. A slow CPU must not take a partition from
 * the GPU next to it. A slot that is nearly as fast counts too, because it ends sooner than a wait for the faster one.
 */
export function timelySlots(
	state: Uses<'roster' | 'extensions' | 'manifests' | 'holdings' | 'slots'>,
	partition: Partition,
): readonly string[] {
	const eligible = eligibleSlots(state, partition);
	// An untimed slot counts as fast enough.
	const proofMs = (name: string): number => measuredMs(state, partition.item.proofType, name) ?? 0;
	const timely = eligible.filter((name) => isInTime(state, partition, proofMs(name)));
	if (timely.length === 0) return eligible;
	const fastestMs = Math.min(...timely.map(proofMs));
	const beatsWaiting = (ms: number): boolean => isNearlyAsFast(ms, fastestMs) && !closesWithin(state, partition, ms);
	return eligible.filter((name) => timely.includes(name) || beatsWaiting(proofMs(name)));
}

/** True if a proof that takes `ms` leaves enough epochs for its message to land. */
export function isInTime(state: Runtime, partition: Partition, ms: number): boolean {
	return !closesWithin(state, partition, ms + limits.lastEpochs * longEpochMs(state.clock));
}

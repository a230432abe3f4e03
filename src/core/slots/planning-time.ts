/**
 * Turns a slot's recent proof times into the one figure that all plans use: its planning time, written T.
 *
 * T is the 95th percentile, but at most the second slowest time. If the latest two proofs both took longer than that, T
 * is the faster of those two.
 *
 * Invariant: T rises only to a time that two proofs have reached. So one outlier changes no plan.
 *
 * Example: proofs took 9, 10 and 10 minutes, so T is 10. The next takes 20, and T stays 10. If the one after that takes
 * 19, the slot has become slower, and T is 19.
 */

import type { ProofEstimate } from '../../codec/mesh/record.ts';
import type { PoStProofType } from '../../domain/proofs/proof.ts';

/** `times` begins with the oldest. */
export function planningMs(times: readonly number[]): number {
	// Of two times, either may be the outlier. So the first stands until a third decides.
	if (times.length <= 2) return times[0] ?? 0;
	const secondSlowestMs = times.toSorted((a, b) => b - a)[1] ?? Infinity;
	const usualMs = Math.min(percentile(times, 95), secondSlowestMs);
	return Math.max(usualMs, Math.min(...times.slice(-2)));
}

/** By nearest rank. */
export function percentile(values: readonly number[], percent: number): number {
	const sorted = [...values].sort((a, b) => a - b);
	return sorted[Math.max(0, Math.ceil((sorted.length * percent) / 100) - 1)] ?? 0;
}

/** The entry for a heartbeat record. `p95Ms` carries T. `p99Ms` is only shown. */
export function estimateOf(proofType: PoStProofType, device: string, times: readonly number[]): ProofEstimate {
	return { proofType, device, p50Ms: percentile(times, 50), p95Ms: planningMs(times), p99Ms: percentile(times, 99) };
}

/** The planning times of a member's devices, fastest first. If it has timed `device`, only that one's. */
export function publishedTimes(
	estimates: readonly ProofEstimate[],
	proofType: PoStProofType,
	device: string | null = null,
): readonly number[] {
	const timed = estimates.filter((estimate) => estimate.proofType === proofType);
	const named = timed.filter((estimate) => estimate.device === device);
	return (named.length > 0 ? named : timed).map(({ p95Ms }) => p95Ms).sort((a, b) => a - b);
}

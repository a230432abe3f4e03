/** Estimates the finished share of a proof from the worker's reports. Each phase is weighted by its usual duration in the slot. */
import type { ProofPhase } from '../../../ports/prover.ts';
import type { Spread } from './proof-times.ts';

const WHOLE = 1000;

/** Returns a function that takes each report of one proof and returns the finished permille. */
export function trackProgress(known: Readonly<Record<string, Spread>>): (phase: ProofPhase) => number {
	const totalMs = Object.values(known).reduce((sum, { p50Ms }) => sum + p50Ms, 0);
	let finishedMs = 0;
	let highest = 0;
	return ({ phase, state, permille = 0 }) => {
		const phaseMs = known[phase]?.p50Ms ?? 0;
		if (state === 'end') finishedMs += phaseMs;
		// Without timings, the phase that reports a share stands for the whole proof.
		highest = Math.max(highest, totalMs === 0 ? permille : (finishedMs * WHOLE + phaseMs * permille) / totalMs);
		// Only a finished proof counts as 1000.
		return Math.min(WHOLE - 1, Math.floor(highest));
	};
}

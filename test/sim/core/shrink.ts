/** Reduces a failing plan to a minimal set of faults. */
import type { Fault } from './faults.ts';
import type { Plan } from './plan.ts';
import { hasFailed, simulate } from './simulate.ts';

/** Limits on the runs and time spent shrinking. */
const RUNS_MOST = 200;
const WALL_MS = 60_000;

/** Returns the indexes of the faults that are needed for the failure. */
export function shrink(
	plan: Plan,
	fails = (fewer: Plan): boolean => hasFailed(simulate(fewer).outcome),
): readonly number[] {
	const end = performance.now() + WALL_MS;
	let kept = plan.faults.map((_, i) => i);
	let runs = 0;
	// Large pieces first, then smaller ones, down to one fault at a time.
	for (let piece = Math.ceil(kept.length / 2); piece > 0; piece = piece === 1 ? 0 : Math.ceil(piece / 2)) {
		for (let from = 0; from < kept.length;) {
			if (runs++ >= RUNS_MOST || performance.now() > end) return kept;
			const fewer = kept.filter((_, i) => i < from || i >= from + piece);
			if (fails(withFaults(plan, fewer))) kept = fewer;
			else from += piece;
		}
	}
	return kept;
}

/** The plan with these of its faults alone; times stay as they are. */
export function withFaults(plan: Plan, kept: readonly number[]): Plan {
	return { ...plan, faults: kept.map((i) => plan.faults[i] as Fault) };
}

/**
 * Runs a seed in an earlier release, with that release's own core and simulator. The oracle's excuses are generous, so
 * a miss that the release did not have is a regression even if it is excused.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { releasedSource } from '../../support/released-source.ts';
import { drawPlan, type Plan, type Wanted } from './plan.ts';
import { withFaults } from './shrink.ts';
import type { Outcome } from './simulate.ts';

/** The releases whose seeds draw the same plans as today's. */
export const COMPARABLE = ['0.5'] as const;
export type Comparable = (typeof COMPARABLE)[number];

/** Adds a violation if the outcome has more misses than the release has on the same plan. */
export type Compare = (wanted: Wanted, only: readonly number[] | null, outcome: Outcome) => Outcome;

export async function loadRelease(version: Comparable): Promise<Compare> {
	const source = releasedSource(version);
	if (source.skip) throw new Error(`--against ${source.skip}`);
	const folder = mkdtempSync(join(tmpdir(), 'poster-sim-'));
	try {
		const simulator = source.extractSimulator(folder);
		const [plans, runs] = await Promise.all(['plan.ts', 'simulate.ts'].map((file) => import(join(simulator, file))));
		return (wanted, only, outcome) => {
			if (Object.keys(outcome.excusedBy).length === 0) return outcome;
			const plan: Plan = plans.drawPlan(wanted);
			if (describe(plan) !== describe(drawPlan(wanted)))
				throw new Error(`seed ${wanted.seed} draws another plan than in release ${version}`);
			const before = countMisses(runs.simulate(only === null ? plan : withFaults(plan, only)).outcome);
			const now = countMisses(outcome);
			if (now <= before) return outcome;
			const regression = `an excuse hides a regression: release ${version} misses ${before} partitions, not ${now}`;
			return { ...outcome, violations: [...outcome.violations, regression] };
		};
	} finally {
		rmSync(folder, { recursive: true });
	}
}

/** Counts, because chance decides which partitions an overloaded mesh misses. */
function countMisses({ missed, excusedBy }: Outcome): number {
	return Object.values(excusedBy).reduce((sum, count) => sum + count, missed.length);
}

function describe(plan: Plan): string {
	return JSON.stringify({ ...plan, holdings: plan.holdings.map((held) => [...held]) });
}

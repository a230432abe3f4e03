/** Runs many seeds in one or several processes, and reports each outcome as it arrives. */
import assert from 'node:assert/strict';
import { playInChildren, servePlays } from '../whole/children.ts';
import type { Arguments } from './arguments.ts';
import { drawPlan } from './plan.ts';
import { withFaults } from './shrink.ts';
import { type Outcome, type Run, simulate } from './simulate.ts';

/** Returns the trace when one was asked for. */
export async function runSeeds(given: Arguments, take: (outcome: Outcome) => void): Promise<readonly string[]> {
	if (given.jobs > 1) {
		const children = { file: import.meta.filename, jobs: given.jobs, casesPerProcess: Infinity };
		const cases = Array.from({ length: given.seeds }, (_, i) => ({ given, seed: given.firstSeed + i }));
		await playInChildren(children, cases, ({ seed }, outcome) => {
			assert.ok(outcome, `the simulator crashed in seed ${seed}`);
			take(outcome);
		});
		return [];
	}
	let trace: readonly string[] = [];
	for (let i = 0; i < given.seeds; i++) {
		const run = runSeed(given, given.firstSeed + i);
		trace = run.trace;
		take(run.outcome);
	}
	return trace;
}

function runSeed(given: Arguments, seed: number): Run {
	const plan = drawPlan({ ...given, seed });
	return simulate(given.only === null ? plan : withFaults(plan, given.only), given.trace);
}

if (import.meta.main) servePlays(async ({ given, seed }) => runSeed(given, seed).outcome);

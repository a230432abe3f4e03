/** Runs the harnesses of a plan that have not passed yet. */
import type { Outcome } from '../stage-output.ts';
import { LANES, type Outcomes, runStages } from '../stages.ts';
import { GateOutput } from './output.ts';
import type { Plan } from './plan.ts';
import type { PassRecord } from './record.ts';

/** Returns the outcome of every harness in the plan, including the earlier passes. The logs go into `folder`. */
export async function runPlan(plan: Plan, record: PassRecord, folder: string): Promise<Outcomes> {
	const earlier: Record<string, Outcome> = {};
	for (const [name, step] of Object.entries(plan)) {
		const pass = record.passOf(step);
		if (pass !== undefined) earlier[name] = pass;
	}
	const passed = Object.keys(earlier);
	if (passed.length > 0) console.log(`Passed with the same inputs: ${passed.join(', ')}. --fresh runs them again.`);
	const rest = Object.fromEntries(Object.entries(plan).filter(([name]) => !passed.includes(name)));
	const output = new GateOutput(rest, folder, (name, outcome) => record.add(rest[name], outcome));
	console.log(`${output.summary()}. The logs are in ${folder}.`);
	return { ...earlier, ...(await runStages(rest, [], LANES, output)) };
}

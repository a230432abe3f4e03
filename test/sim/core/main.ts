/**
 * The simulator of the core. It runs the production core through deadlines in virtual time, on 2 to 20 nodes by
 * default, and the seed determines the whole run.
 *
 *     node test/sim/core/main.ts                  the fixed seeds: plain, with fees, attached and with borrowed keys
 *     node test/sim/core/main.ts --explore SEED   drawn seeds of the same variants
 *     node test/sim/core/main.ts --help           options that select other seeds
 *
 * An epoch takes 3.75 s, or 30 s with `--kind full`. For a failing seed, the simulator minimizes the faults and prints
 * the command that repeats it. Add that seed to ../found-seeds.ts.
 *
 * The rules are in invariants.ts, progress.ts, callers.ts, recoveries.ts, lender.ts, doubles.ts and fee-oracle.ts.
 * oracle.ts decides which misses no mesh could have avoided.
 *
 * The simulator does not model holders that trickle or disconnect, Lotus's nonce timing, or every possible lie.
 * `test/integration/submission.test.ts`, `test/support/prover-world.ts` and unit tests cover such cases. Also run with
 * `--nodes 50`, because a mesh above 30 members is not fully connected.
 */
import { type Arguments, readRuns, USAGE } from './arguments.ts';
import { runSeeds } from './campaign.ts';
import { describeFees } from './fee-plan.ts';
import { drawPlan, type Plan } from './plan.ts';
import { shrink, withFaults } from './shrink.ts';
import { hasFailed, type Outcome, simulate } from './simulate.ts';

/** Failing seeds that are shrunk and traced. Further ones get only a command line. */
const EXPLAINED_MOST = 5;
const TRACE_LINES = 80;

async function run(given: Arguments): Promise<void> {
	const total = { seeds: given.seeds, failed: 0, partitions: 0, excused: 0, paidTwice: 0 };
	const trace = await runSeeds(given, (outcome) => {
		total.partitions += outcome.items;
		total.paidTwice += outcome.paidTwice;
		for (const count of Object.values(outcome.excusedBy)) total.excused += count;
		if (hasFailed(outcome)) explain(given, outcome, total.failed++ < EXPLAINED_MOST);
		else
			for (const what of remarks(outcome))
				console.log(`seed ${outcome.seed}: ${what}, ${command(given, outcome.seed, given.only)}`);
	});
	if (given.trace) for (const line of trace) console.log(line);
	console.log(JSON.stringify(total));
	if (total.failed > 0) process.exitCode = 1;
}

/** Allowed outcomes worth reviewing, because a lenient check could hide a protocol bug. */
function remarks({ paidTwiceBy, excusedBy }: Outcome): readonly string[] {
	const named = (what: string, by: object): readonly string[] =>
		Object.keys(by).length > 0 ? [`${what} (${Object.keys(by).join(', ')})`] : [];
	return [...named('paid twice', paidTwiceBy), ...named('missed with an excuse', excusedBy)];
}

/** Prints the seed's command line, its minimal faults and the end of its trace. */
function explain(given: Arguments, outcome: Outcome, atLength: boolean): void {
	const { seed, missed, violations, fees } = outcome;
	const lost = fees.avoidable.map((what) => `F1 avoidable loss of ${what}`);
	for (const problem of [...missed.map((item) => `missed ${item}`), ...lost, ...violations])
		console.log(`seed ${seed}: ${problem}`);
	console.log(`  repeat: ${command(given, seed, given.only)}`);
	if (!atLength || given.trace || given.only !== null) return;
	const plan = drawPlan({ ...given, seed });
	const kept = shrink(plan);
	const small: Plan = withFaults(plan, kept);
	console.log(`  shrunk to ${kept.length} of ${plan.faults.length} faults: ${command(given, seed, kept)}`);
	if (plan.fees !== undefined) console.log(`    ${describeFees(plan)}`);
	for (const fault of small.faults) console.log(`    ${JSON.stringify(fault)}`);
	const { trace } = simulate(small, true);
	for (const line of trace.filter((entry) => !entry.includes(' <- ')).slice(-TRACE_LINES)) console.log(`    ${line}`);
}

function command(
	{ nodes, kind, faults, recoveries, attached, borrowed, fees }: Arguments,
	seed: number,
	only: readonly number[] | null,
): string {
	const size = nodes === null ? '' : ` --nodes ${nodes}`;
	const part = only === null ? '' : ` --only ${only.join(',') || '""'}`;
	const flags = Object.entries({ recoveries, attached, borrowed, fees }).map(([name, isSet]) =>
		isSet ? ` --${name}` : '',
	);
	return `node test/sim/core/main.ts --seeds 1 --first-seed ${seed} --kind ${kind} --faults ${faults}${size}${part}${flags.join('')} --trace`;
}

try {
	if (process.argv.includes('--help')) console.log(USAGE);
	else for (const given of readRuns(process.argv.slice(2))) await run(given);
} catch (error) {
	console.error(error instanceof Error ? error.message : error);
	console.error(USAGE);
	process.exitCode = 2;
}

/**
 * `npm run gate`: the checks before a release that CI omits. scripts/gate/harnesses.ts lists them.
 *
 * With `--json`, the last line is {"ok","commit","seed","stages"}. Each stage has {"ok","seconds"}, and a "reason" if it
 * could not run. The seed is null without `--long`.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { Argument, Command, InvalidArgumentError } from 'commander';
import { HARNESSES } from './gate/harnesses.ts';
import { type Plan, planOf, SEEDS, seedOf } from './gate/plan.ts';
import { PassRecord } from './gate/record.ts';
import { runPlan } from './gate/run.ts';
import { type Outcomes, REPOSITORY, runStages, WORKER } from './stages.ts';

const FOLDER = join(REPOSITORY, '.cache/gate');
const PASSES = join(FOLDER, 'passed-inputs.json');
/** When one of these runs alone, it gets `--json`, and its own line of JSON comes last. */
const WITH_OWN_JSON = ['service', 'gpu'];

function parseSeed(text: string): number {
	if (/^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= SEEDS.most) return Number(text);
	throw new InvalidArgumentError(`Give a whole number from 1 to ${SEEDS.most}.`);
}

const program = new Command('npm run gate --')
	.addArgument(new Argument('[stage]', 'run only this stage').choices(Object.keys(HARNESSES)))
	.argument('[option...]', "the stage's own options, in place of the gate's")
	.option('--long', 'explore drawn seeds in place of the fixed ones, and add the mutants and the benchmarks')
	.option('--seed <number>', 'the seed of --long (default: drawn from the commit)', parseSeed)
	.option('--fresh', 'also run the stages that have passed with the same inputs')
	.option('--json', 'end with a line of JSON')
	.passThroughOptions()
	.parse(process.argv.filter((word) => word !== '--json'));
const wantsJson = process.argv.includes('--json');
const head = spawnSync('git', ['rev-parse', 'HEAD'], { cwd: REPOSITORY, encoding: 'utf8' });
const commit = head.status === 0 ? head.stdout.trim() : undefined;
const { long: isLong, fresh: isFresh = false, seed = isLong ? seedOf(commit ?? '0') : undefined } = program.opts();
if (!isLong && seed !== undefined) program.error('error: --seed needs --long. Without it, the seeds are fixed.');
const [name, ...args] = program.args;
const plan = planOf(HARNESSES, { seed, name });
const hasOwnJson = wantsJson && WITH_OWN_JSON.includes(name);

/** A harness that is named writes to the terminal, and runs even if it has passed. */
async function runHarness(): Promise<Outcomes> {
	const step = args.length === 0 ? plan[name] : { ...plan[name], options: args };
	const record = new PassRecord(PASSES, [step]);
	const outcomes = await runStages({ [name]: step }, hasOwnJson ? [name, '--json'] : [name]);
	record.add(step, outcomes[name]);
	return outcomes;
}

async function runWithWorker(steps: Plan): Promise<Outcomes> {
	const record = new PassRecord(PASSES, Object.values(steps));
	if (isFresh) for (const step of Object.values(steps)) record.forget(step);
	const { worker } = await runStages({ worker: WORKER }, ['worker']);
	if (!worker.ok) process.exit(1);
	return runPlan(steps, record, FOLDER);
}

if (isLong) console.log(`The seed is ${seed}.`);
mkdirSync(FOLDER, { recursive: true });
const stages = await (name === undefined ? runWithWorker(plan) : runHarness());
const failed = Object.keys(stages).filter((known) => !stages[known].ok);
if (name === undefined) {
	for (const known of failed) console.log(`Repeat: npm run gate -- ${isLong ? `--long --seed ${seed} ` : ''}${known}`);
}
const hasPrinted = hasOwnJson && stages[name].reason === undefined;
const report = { ok: failed.length === 0, commit: commit ?? null, seed: seed ?? null, stages };
if (wantsJson && !hasPrinted) console.log(JSON.stringify(report));

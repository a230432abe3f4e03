/**
 * The simulator of whole nodes. world.ts says what is real in it.
 *
 *     node test/sim/whole/main.ts                  the fixed seeds
 *     node test/sim/whole/main.ts --explore SEED   drawn seeds
 *
 * A fault seed breaks a mesh, and judges its verdicts and pages (play.ts and oracle.ts). In an operator's seed,
 * somebody acts on the mesh's advice (operator/play.ts). Consecutive seeds take the kinds of faults, or the tasks, in
 * turn. The fixed seeds begin at 1, and have every kind and every task once, and the guides beside each program.
 *
 * A seed fails only for harm: lost power or money, a wrong verdict, a missed or late page, or a page when nothing is
 * wrong. One further page for a real fault fails no seed. Instead, a run with 30 or more faults fails if it sends more
 * than 1.3 messages per fault.
 *
 * A seed repeats exactly, and a failure prints the command for that. Add its seed to ../found-seeds.ts.
 */
import { Command, InvalidArgumentError, Option } from 'commander';
import { FOUND_SEEDS } from '../found-seeds.ts';
import { isOverBudget, MESSAGES_PER_FAULT, playAll, type Seed } from './campaign.ts';
import { FAULTS } from './faults/index.ts';
import { range } from './layout.ts';
import { describeCase, drawCase, TASKS } from './operator/draw.ts';
import { isFailure } from './oracle.ts';
import { describeFaults, describeLayout, drawPlan } from './plan.ts';

const COMMAND = 'node test/sim/whole/main.ts';
const FAULT_KINDS = Object.keys(FAULTS).length;
/** This many consecutive seeds give each of the operator's tasks each of its setups. */
const OPERATOR_CASES = 45;

function positive(text: string): number {
	if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
	throw new InvalidArgumentError('Give a whole number from 1 to 999999999.');
}

const seedList = (text: string): number[] => text.split(',').map(positive);

const options = new Command(COMMAND)
	.addOption(new Option('--explore <seed>', 'play drawn seeds').argParser(positive).conflicts(['faults', 'operator']))
	.option('--faults <seeds>', 'play these fault seeds, such as 3,10', seedList)
	.option('--operator <seeds>', "play these of the operator's seeds", seedList)
	.option('--trace', "print the logs, the notifications and the operator's commands")
	.option('--jobs <count>', 'processes that run side by side', positive, 1)
	.parse()
	.opts();

function chooseSeeds(): Record<Seed['kind'], number[]> {
	const { explore, faults = [], operator = [] } = options;
	if (explore) return { faults: range(FAULT_KINDS, explore), operator: range(OPERATOR_CASES, explore) };
	if (faults.length + operator.length > 0) return { faults, operator };
	return {
		faults: [...range(FAULT_KINDS, 1), ...FOUND_SEEDS.faults],
		operator: [...range(TASKS.length, 1), 2 * TASKS.length, 3 * TASKS.length, ...FOUND_SEEDS.operator],
	};
}

function describe({ kind, seed }: Seed): string {
	if (kind === 'operator') return describeCase(drawCase(seed));
	const plan = drawPlan(seed);
	return `${describeFaults(plan)}\n  in: ${describeLayout(plan.layout)}`;
}

const seeds = Object.entries(chooseSeeds()).flatMap(([kind, all]) => all.map((seed) => ({ kind, seed })));
const total = { seeds: seeds.length, failed: 0, faults: 0, messages: 0 };
await playAll(seeds, options.jobs, (one, { findings, faults = 0, messages = 0, summary, trace }) => {
	const hasFailed = findings.some(isFailure);
	total.failed += Number(hasFailed);
	total.faults += faults;
	total.messages += messages;
	if (options.trace) console.log(trace.join('\n'));
	console.log(`${hasFailed ? 'FAIL' : 'ok  '} ${one.kind} ${one.seed}${summary ? `: ${summary}` : ''}`);
	if (findings.length === 0) return;
	console.log(`  ${describe(one)}`);
	for (const { rule, detail } of findings) console.log(`  ${rule}: ${detail}`);
	console.log(`  repeat: ${COMMAND} --${one.kind} ${one.seed} --trace`);
});
const isNoisy = isOverBudget(total.messages, total.faults);
if (isNoisy) console.log(`FAIL the run sent more than ${MESSAGES_PER_FAULT} messages per fault`);
const ok = total.failed === 0 && !isNoisy;
console.log(JSON.stringify({ ok, ...total }));
process.exitCode = ok ? 0 : 1;

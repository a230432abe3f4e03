/** `npm run gate -- short-faults`: places one short fault at every few epochs of a deadline. None may cost a sector. */
import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import { forkSimulator } from '../fork.ts';
import { applies, type Case, CLOSE, drawCases, FIRST_MOMENT, SETUPS, SHORT_FAULTS } from './cases.ts';
import { hasLost, type Outcome } from './play.ts';

const COMMAND = 'npm run gate -- short-faults';

function wholeNumber(least: number, most: number): (text: string) => number {
	return (text) => {
		const value = Number(text);
		if (Number.isInteger(value) && value >= least && value <= most) return value;
		throw new InvalidArgumentError(`Give a whole number from ${least} to ${most}.`);
	};
}

function namesOption(flags: string, description: string, table: object): Option {
	return new Option(flags, description).choices(Object.keys(table)).default(Object.keys(table), 'all');
}

const options = new Command(COMMAND)
	.option(
		'--seed <number>',
		'play each fault once, at a drawn moment, in place of the sweep',
		wholeNumber(0, 2 ** 32 - 1),
	)
	.addOption(namesOption('--setups <name...>', 'the setups to sweep', SETUPS))
	.addOption(namesOption('--faults <name...>', 'the faults, which take turns', SHORT_FAULTS))
	.option('--each', 'try each fault at each moment')
	.option('--from <epoch>', 'the first moment, after the challenge', wholeNumber(FIRST_MOMENT, CLOSE), FIRST_MOMENT)
	.option('--to <epoch>', 'the last moment', wholeNumber(FIRST_MOMENT, CLOSE), CLOSE)
	.option('--step <epochs>', "the time between moments (default: the setup's own)", wholeNumber(1, CLOSE))
	.option('--seconds <count>', 'the length of a fault', wholeNumber(0, 120), 120)
	.option('--logs', "print the nodes' logs")
	.parse()
	.opts();
const totals = { cases: 0, lost: 0 };

function ask(child: ChildProcess, one: Case): Promise<Outcome> {
	const { promise, resolve, reject } = Promise.withResolvers<Outcome>();
	const crashed = (): void => reject(new Error(`${JSON.stringify(one)} crashed its process`));
	child.once('message', resolve).once('exit', crashed).send(one);
	return promise.finally(() => child.off('exit', crashed));
}

function report({ setup, fault, at, seconds }: Case, outcome: Outcome): void {
	totals.cases++;
	if (options.logs) console.log(outcome.logs.join('\n'));
	const landing = outcome.landedAt === null ? 'missed' : `landed at ${outcome.landedAt}`;
	console.log(`${hasLost(outcome) ? 'FAIL' : 'ok  '} ${setup}, ${fault} at ${at}: ${landing}`);
	if (!hasLost(outcome)) return;
	totals.lost++;
	const selection = `--setups ${setup} --faults ${fault} --from=${at} --to=${at} --seconds ${seconds}`;
	console.log(`     ${outcome.faultySectors} sectors are faulty. Repeat: ${COMMAND} ${selection} --logs`);
}

/** The faults take turns. A finished world stays in memory, so each sweep has a process of its own. */
async function sweep(setup: Case['setup'], faults: readonly string[]): Promise<void> {
	using child = forkSimulator(join(import.meta.dirname, 'child.ts'));
	const step = options.step ?? SETUPS[setup].stepEpochs;
	for (let turn = 0; options.from + turn * step <= options.to; turn++) {
		const at = options.from + turn * step;
		const one = { setup, fault: faults[turn % faults.length], at, seconds: options.seconds };
		const outcome = await ask(child, one);
		report(one, outcome);
		// The proofs were on chain before this fault, so later faults have nothing left to harm.
		if (outcome.landedAt !== null && outcome.landedAt <= at) return;
	}
}

async function sweepAll(): Promise<void> {
	for (const setup of options.setups) {
		const faults = options.faults.filter((fault: string) => applies(setup, fault));
		if (options.each) for (const fault of faults) await sweep(setup, [fault]);
		else if (faults.length > 0) await sweep(setup, faults);
	}
}

async function playDrawn(seed: number): Promise<void> {
	using child = forkSimulator(join(import.meta.dirname, 'child.ts'));
	for (const one of drawCases(seed, options.seconds)) report(one, await ask(child, one));
}

await (options.seed === undefined ? sweepAll() : playDrawn(options.seed));
if (totals.cases === 0) console.error('These options select no case.');
const ok = totals.cases > 0 && totals.lost === 0;
console.log(JSON.stringify({ ok, ...totals }));
process.exitCode = ok ? 0 : 1;

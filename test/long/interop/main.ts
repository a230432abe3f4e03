/**
 * `npm run interop` drives every adapter over real sockets and pipes, with real proofs.
 *
 * `npm run interop -- --faults` runs the usual steps and then the fault cases. Each case has a mesh of its own, with
 * real nodes, sectors and verification, and the stand-in prover.
 * The miner programs are the models of test/support/programs.
 *
 * A case is lost if the program has no verified proof within its time, or 30 s for a block. Lotus's own prover counts,
 * except in the `slow-fallback` case.
 *
 * A lost case can wait for its whole deadline, and `--epochs-left` ends it sooner:
 *
 *     npm run interop -- --faults kill freeze --only curio --kind window --no-steps --epochs-left 12
 *
 * The run fails on a lost case, on a healthy sector that is reported as unreadable, and on an invalid proof. A case
 * that faults/cases.ts marks as unwinnable must be lost.
 */
import { Command, InvalidArgumentError, Option } from 'commander';
import { FAULT_NAMES } from './faults/cases.ts';
import { runFaults, selectCases } from './faults/run.ts';
import { ADAPTERS, runInterop } from './run.ts';

function count(text: string): number {
	if (!/^[1-9]\d*$/.test(text)) throw new InvalidArgumentError('Expected a whole number above 0.');
	return Number(text);
}

const program = new Command('npm run interop --')
	.description('Drives every adapter over real sockets and pipes with real proofs, and kills provers mid-request.')
	.option('--short', 'skip the steps with WinningPoSt, missing sectors and restarts, and kill only one prover')
	.addOption(new Option('--only <adapter...>', 'run these adapters').choices(ADAPTERS))
	.addOption(
		new Option('--faults [fault...]', 'also run the fault cases, or those with these faults').choices(FAULT_NAMES),
	)
	.addOption(new Option('--kind <kind>', 'run the fault cases of one kind of proof').choices(['window', 'winning']))
	.option('--no-steps', 'run only the fault cases')
	.option('--jobs <count>', 'fault cases that run at once (default: 12)', count)
	.option('--epochs-left <count>', 'let callers start this late, so that a lost case ends sooner', count)
	.option('--json', 'print one JSON line per step and case, then the totals')
	.parse();
const options = program.opts();
const cases = options.faults ? selectCases(options) : [];
if (cases.length === 0 && (options.faults || !options.steps))
	program.error('error: no fault case is selected. Check --faults, --only and --kind.');

const print = (json: object, text: string) => process.stdout.write(`${options.json ? JSON.stringify(json) : text}\n`);
const printRow = (row, title: string, details: string[]) => {
	const line = `${row.ok ? 'ok  ' : 'FAIL'} ${title} (${(row.ms / 1000).toFixed(1)} s)`;
	print(row, [line, ...(row.ok ? [] : details)].join('\n'));
};
const summary = {};
const lines = [''];
let ok = true;

process.stderr.write('Starting the nodes. The first run also builds the worker and the test parameters.\n');
if (options.steps) {
	const result = await runInterop(options, (row) => printRow(row, `${row.adapter}: ${row.step}`, [row.error]));
	Object.assign(summary, result.totals);
	for (const [name, { verified, failed }] of Object.entries(result.totals))
		lines.push(`${name}: ${verified} verified, ${failed} failed`);
	lines.push(`Provers killed mid-request: ${result.kills}`);
	ok &&= result.ok;
}
if (cases.length > 0) {
	const result = await runFaults(cases, options, (row) =>
		printRow(row, `${row.case}: ${row.verdict}`, [...row.timeline, row.error ?? []].flat()),
	);
	const { lost, falseFaults, errors, unwinnable } = result.faults;
	Object.assign(summary, { faults: result.faults, unwinnable });
	lines.push(`Fault cases: ${cases.length}, lost: ${lost}, with false faults: ${falseFaults}, errors: ${errors}`);
	lines.push(...unwinnable.map((each) => `Unwinnable: ${each.case}. ${each.reason}`));
	ok &&= result.ok;
}
print(summary, lines.join('\n'));
process.exitCode = ok ? 0 : 1;

/** `npm run drill` */
import { availableParallelism } from 'node:os';
import { Argument, Command } from 'commander';
import { CASES } from './cases/index.ts';
import { whyNoNamespaces } from './namespaces.ts';
import { type Row, runDrill, summarize } from './run.ts';

const program = new Command('npm run drill --')
	.description('Breaks meshes in one way at a time, and checks what the operator is told.')
	.addArgument(new Argument('[case...]', 'run only these cases').choices(Object.keys(CASES)))
	.option('--jobs <count>', 'processes that run side by side', Number, availableParallelism())
	.option('--messages', 'print every message in full, as its receiver shows it')
	.option('--json', 'print one JSON line per case, then the totals')
	.parse();
const { jobs, json, messages } = program.opts();
if (!Number.isInteger(jobs) || jobs < 1) program.error('error: --jobs must be a whole number above 0.');
const names = Object.keys(CASES).filter((name) => program.args.length === 0 || program.args.includes(name));

function describe(row: Row): string {
	return messages ? `${[resultOf(row), ...row.messages].join('\n\n')}\n` : resultOf(row);
}

function resultOf(row: Row): string {
	const times = row.isFault ? `named after ${row.namedEpochs} epochs, cleared after ${row.clearedEpochs}` : 'silent';
	if (row.ok) return `ok   ${row.case}: ${times}${row.falseAlarms > 0 ? `, ${row.falseAlarms} extra` : ''}`;
	const details = [...row.problems, ...row.notifications, `Logs: ${row.logs}`];
	return [`FAIL ${row.case}`, ...details].join('\n').replaceAll('\n', '\n     ');
}

const print = (value: object, text: string) => process.stdout.write(`${json ? JSON.stringify(value) : text}\n`);
const real = names.filter((name) => CASES[name].isReal);
const reason = real.length > 0 ? whyNoNamespaces() : undefined;
const skipped = reason === undefined ? [] : real;
for (const name of skipped) print({ case: name, ok: false, reason }, `NOT RUN ${name}. ${reason}`);
const staged = names.filter((name) => !skipped.includes(name));
const totals = summarize(await runDrill(staged, jobs, (row) => print(row, describe(row))), skipped);
const { faults, attached, namedInTime, cleared, notifications, falseAlarms } = totals;
print(
	totals,
	`\nFaults: ${faults}, attached: ${attached}, named in time: ${namedInTime}, cleared: ${cleared}\n` +
		`Notifications: ${notifications}, extra: ${falseAlarms}`,
);
process.exitCode = totals.ok ? 0 : 1;

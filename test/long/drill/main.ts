/** `npm run drill` */
import { Argument, Command } from 'commander';
import { CASES } from './cases.ts';
import { type Row, runDrill } from './run.ts';

const program = new Command('npm run drill --')
	.description('Breaks real meshes in one way at a time, and checks what the operator hears.')
	.addArgument(new Argument('[case...]', 'run only these cases').choices(CASES.map(({ name }) => name)))
	.option('--jobs <count>', 'meshes that run side by side', Number, 12)
	.option('--json', 'print one JSON line per case, then the totals')
	.parse();
const { jobs, json } = program.opts();
if (!Number.isInteger(jobs) || jobs < 1) program.error('error: --jobs must be a whole number above 0.');
const cases = CASES.filter(({ name }) => program.args.length === 0 || program.args.includes(name));

function describe(row: Row): string {
	if (row.skipped) return `skip ${row.case}: ${row.skipped}`;
	const times = row.isFault ? `named after ${row.namedEpochs} epochs, cleared after ${row.clearedEpochs}` : 'silent';
	if (row.ok) return `ok   ${row.case}: ${times}`;
	const details = [...row.problems, ...(row.notifications ?? []), ...(row.logs ? [`Logs: ${row.logs}`] : [])];
	return [`FAIL ${row.case}`, ...details].join('\n').replaceAll('\n', '\n     ');
}

const print = (value: object, text: string) => process.stdout.write(`${json ? JSON.stringify(value) : text}\n`);
// Each mesh adds an exit listener.
process.setMaxListeners(0);
// The meshes have mounts, which would outlive a sudden exit.
const interrupt = new AbortController();
for (const name of ['SIGINT', 'SIGTERM']) process.once(name, () => interrupt.abort());

process.stderr.write(`Running ${cases.length} cases. Each takes about two minutes.\n`);
try {
	const totals = await runDrill(cases, { jobs, signal: interrupt.signal }, (row) => print(row, describe(row)));
	const { faults, attached, namedInTime, cleared, notifications, falseAlarms, skipped } = totals;
	print(
		totals,
		`\nFaults: ${faults}, attached: ${attached}, named in time: ${namedInTime}, cleared: ${cleared}, skipped: ${skipped.length}\n` +
			`Notifications: ${notifications}, false alarms: ${falseAlarms}`,
	);
	process.exitCode = totals.ok ? 0 : 1;
} catch (error) {
	if (!interrupt.signal.aborted) throw error;
	process.exit(130);
}

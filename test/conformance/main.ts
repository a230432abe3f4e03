/** `npm run gate -- conformance`: compares our encodings and chain rules with Filecoin's published libraries. */
import { parseArgs } from 'node:util';
import { KINDS, runConformance } from './run.ts';

const USAGE = `Usage: npm run gate -- conformance [--seed N] [--cases N] [--kind NAME] [--case N] [--json]
  --seed N     seed of the cases (default 1)
  --cases N    cases of all kinds together (default 10000)
  --kind NAME  run only this kind: ${Object.keys(KINDS).join(', ')}
  --case N     run only the case with this number
  --json       end with one line of JSON`;
const SHOWN_CHARACTERS = 2000;

function integer(name: string, text: string, min: number): number {
	if (!/^\d{1,9}$/.test(text) || Number(text) < min) {
		throw new Error(`--${name} must be an integer from ${min} to 999999999, not "${text}"`);
	}
	return Number(text);
}

function readOptions() {
	try {
		const { values } = parseArgs({
			options: {
				seed: { type: 'string', default: '1' },
				cases: { type: 'string', default: '10000' },
				kind: { type: 'string' },
				case: { type: 'string' },
				json: { type: 'boolean', default: false },
				help: { type: 'boolean', default: false },
			},
		});
		if (values.help) {
			console.log(USAGE);
			process.exit(0);
		}
		const kinds = Object.entries(KINDS).filter(([name]) => name === (values.kind ?? name));
		if (kinds.length === 0) throw new Error(`there is no kind "${values.kind}"`);
		return {
			seed: integer('seed', values.seed, 0),
			cases: integer('cases', values.cases, 1),
			kinds: Object.fromEntries(kinds),
			only: values.case === undefined ? undefined : integer('case', values.case, 0),
			json: values.json,
		};
	} catch (error) {
		console.error(`${(error as Error).message}\n${USAGE}`);
		process.exit(2);
	}
}

const options = readOptions();
console.error('Building the upstream program and the worker. The first build takes a few minutes.');
const { examples, ...report } = await runConformance({
	...options,
	onKind: (name, cases, mismatches) =>
		console.error(`${name.padEnd(20)} ${String(cases).padStart(6)} cases, ${mismatches} mismatches`),
});
const shown = (text: string): string =>
	options.only !== undefined || text.length <= SHOWN_CHARACTERS ? text : `${text.slice(0, SHOWN_CHARACTERS)}…`;
for (const { kind, number, error, request } of examples) {
	console.error(`\nMismatch in ${kind}: ${shown(error)}\nLast request: ${shown(request)}`);
	console.error(`Repeat it with: npm run gate -- conformance --seed ${options.seed} --kind ${kind} --case ${number}`);
}
console.log(options.json ? JSON.stringify(report) : `${report.cases} cases, ${report.mismatches} mismatches`);
process.exitCode = report.ok ? 0 : 1;

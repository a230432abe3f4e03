/** `npm run gate -- scenarios`: runs the scenarios and fails if any bound is exceeded. */
import { parseArgs } from 'node:util';
import { type Answer, type Bound, SCENARIOS } from './scenarios.ts';

const USAGE = `npm run gate -- scenarios [--seeds K] [--first-seed S] [NAME ...]
  Prints one JSON object per scenario, and exits with 1 if a bound is exceeded. Without a name, it runs the short forms.
${Object.entries(SCENARIOS)
	.map(([name, { about, seeds }]) => `  ${name}: ${about} (${seeds} seeds)`)
	.join('\n')}`;

function isKept(answer: Answer, isShort: boolean): boolean {
	return Object.values(answer).every((figure) => {
		if (typeof figure !== 'object') return true;
		const { value, most, isMean }: Bound = figure;
		if (isShort && isMean) return true;
		return value !== null && value <= most;
	});
}

const { values, positionals } = parseArgs({
	allowPositionals: true,
	options: {
		help: { type: 'boolean', default: false },
		seeds: { type: 'string' },
		'first-seed': { type: 'string', default: '1' },
	},
});
const isShort = positionals.length === 0;
const names = isShort ? Object.keys(SCENARIOS).filter((name) => SCENARIOS[name].shortSeeds) : positionals;
const unknown = names.filter((name) => SCENARIOS[name] === undefined);
if (values.help || unknown.length > 0) {
	for (const name of unknown) console.error(`no scenario is called ${name}`);
	console.log(USAGE);
	process.exitCode = unknown.length > 0 ? 2 : 0;
} else {
	for (const name of names) {
		const scenario = SCENARIOS[name];
		if (scenario === undefined) continue;
		const count = Number(values.seeds ?? (isShort ? scenario.shortSeeds : scenario.seeds));
		const answer = scenario.run(Array.from({ length: count }, (_, i) => Number(values['first-seed']) + i));
		const kept = isKept(answer, isShort);
		console.log(JSON.stringify({ scenario: name, kept, ...answer }));
		if (!kept) process.exitCode = 1;
	}
}

/**
 * `npm run chaos`: eight real nodes prove consecutive deadlines while a seeded nemesis injects faults. `--json` prints
 * the fields of `npm run sim` plus `injected`, `survived` and `notInjected`. Exit code 1 means a missed partition or a
 * violated invariant. Exit code 2 means invalid arguments.
 */
import { parseArgs } from 'node:util';
import { FAULT_KINDS, type FaultKind } from './faults.ts';
import { type ChaosOptions, type ChaosReport, runChaos } from './run.ts';

const USAGE = `npm run chaos -- [options]
  --seed S           seed for the kinds, times and durations of faults (default 1)
  --minutes M        how long new deadlines keep opening (default 3)
  --nemesis LIST     all, none, or some of ${FAULT_KINDS.join(', ')} (default all)
  --gap SECONDS      mean time between two faults (default 6)
  --prove-ms N       median proving time (default 8000)
  --keep             keep logs and homes even if the run passes
  --json             print one JSON object last`;

function kindsOf(text: string): readonly FaultKind[] {
	if (text === 'all') return FAULT_KINDS;
	if (text === 'none') return [];
	return text.split(',').map((name) => {
		const kind = FAULT_KINDS.find((known) => known === name);
		if (kind === undefined)
			throw new Error(`unknown fault ${name}: --nemesis takes ${FAULT_KINDS.join(', ')}, all or none`);
		return kind;
	});
}

function readArguments(): { readonly options: ChaosOptions; readonly json: boolean; readonly help: boolean } {
	const { values } = parseArgs({
		options: {
			seed: { type: 'string', default: '1' },
			minutes: { type: 'string', default: '3' },
			nemesis: { type: 'string', default: 'all' },
			gap: { type: 'string', default: '6' },
			'prove-ms': { type: 'string', default: '8000' },
			keep: { type: 'boolean', default: false },
			json: { type: 'boolean', default: false },
			help: { type: 'boolean', default: false },
		},
	});
	const options = {
		seed: numberOf('--seed', values.seed, 0),
		minutes: numberOf('--minutes', values.minutes, 1),
		kinds: kindsOf(values.nemesis),
		gapMs: numberOf('--gap', values.gap, 1) * 1_000,
		proveMs: numberOf('--prove-ms', values['prove-ms'], 1),
		keep: values.keep,
	};
	return { options, json: values.json, help: values.help };
}

function numberOf(name: string, text: string, least: number): number {
	if (/^\d+$/.test(text) && Number(text) >= least) return Number(text);
	throw new Error(`${name}: expected an integer of at least ${least}, got ${text}`);
}

async function main(): Promise<void> {
	let given: ReturnType<typeof readArguments>;
	try {
		given = readArguments();
	} catch (error) {
		console.error(`${error instanceof Error ? error.message : String(error)}\n${USAGE}`);
		process.exitCode = 2;
		return;
	}
	if (given.help) {
		console.log(USAGE);
		return;
	}
	const report = await runChaos(given.options, (line) => console.error(line));
	if (given.json) console.log(JSON.stringify(report));
	else summarize(report);
	if (report.missed > 0 || report.violations > 0) process.exitCode = 1;
}

await main();

function summarize(run: ChaosReport): void {
	const { takeoverResetMs: reset, takeoverSilentMs: silent } = run;
	console.log(
		`${run.items} partitions in ${run.virtualSeconds} s: missed ${run.missed}, excused ${run.excused}, ` +
			`violations ${run.violations}, paid twice ${run.paidTwice}`,
	);
	console.log(`injected ${JSON.stringify(run.injected)}`);
	console.log(`survived ${JSON.stringify(run.survived)}`);
	if (Object.keys(run.notInjected).length > 0) console.log(`not injected ${JSON.stringify(run.notInjected)}`);
	console.log(`takeover after death: n ${reset.n}, p50 ${reset.p50} ms, p99 ${reset.p99} ms, max ${reset.max} ms`);
	console.log(
		`takeover after silence: n ${silent.n}, p50 ${silent.p50} ms, p99 ${silent.p99} ms, max ${silent.max} ms`,
	);
	console.log(`other cases ${JSON.stringify(run.takeoverApart)}`);
	for (const problem of run.problems) console.log(problem);
}

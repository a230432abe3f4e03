/** Runs a table of stages. A failed stage does not stop the later ones, so one run shows every failure. */
import { type StdioOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { withoutHost } from '../test/support/host.ts';
import { isMet, type Need } from './needs.ts';
import { FULL_OUTPUT, failedTests, type Outcome, type Output, slowTests, testCounts } from './stage-output.ts';

export interface Stage {
	/** A shell command. The user's arguments follow it. */
	readonly command: string;
	/** Arguments that the shell must not interpret. */
	readonly options?: readonly string[];
	/** Patterns of test files. They follow the user's arguments, because Node reads no options after them. */
	readonly files?: readonly string[];
	readonly needs?: Need | undefined;
	/** It has the machine to itself: the stages before it end first, and those after it wait. */
	readonly isAlone?: boolean;
	/** It deletes and rebuilds dist/. Such stages share one lane, so that they never overlap. */
	readonly rebuildsDist?: boolean;
}

export type Stages = Readonly<Record<string, Stage>>;
export type Outcomes = Readonly<Record<string, Outcome>>;

export const REPOSITORY = resolve(import.meta.dirname, '..');
/** Without the CLI's compile cache, each test file and each fake process spends seconds on stripping types. */
const ENV = { NODE_COMPILE_CACHE: join(REPOSITORY, 'node_modules/.cache/poster-node'), ...withoutHost(process.env) };

/** Most stages leave a core idle for part of their time, so two run at once. */
export const LANES = 2;
/** The machine may be that of a miner, whose proofs need most of its many cores. */
export const TEST_PROCESSES = Math.min(availableParallelism(), 4);
export const WORKER: Stage = { command: 'npm run --silent build:native --', isAlone: true };

/** The options of Node's test runner. Only a hung test reaches the timeout. */
export const RUNNER = [
	// See src/cli/process/no-fast-api-calls.ts.
	'--no-turbo-fast-api-calls',
	'--test',
	'--test-force-exit',
	'--test-timeout=1800000',
	'--test-reporter=./scripts/test-reporter.ts',
];

/** A stage that gives each file a process. */
export function tests(files: string, concurrency = 1): Stage {
	return { command: `node ${RUNNER.join(' ')} --test-concurrency=${concurrency}`, files: [files] };
}

/** A unit test's config may lack `proofs.params`. It must not read the parameters of a miner on this machine. */
export function unitTests(files: readonly string[]): Stage {
	return { command: 'env FIL_PROOFS_PARAMETER_CACHE=/nonexistent/proof-parameters node scripts/test-shards.ts', files };
}

/** A stage of tests in virtual time. */
export function simulations(files: readonly string[]): Stage {
	const command = 'node scripts/test-shards.ts --expose-internals --import=./test/support/no-async-hooks.ts';
	return { command, files };
}

/**
 * Runs all stages in their order, `lanes` at a time, and prints the slow and the failed tests and each stage's duration.
 * If the first argument names a stage, only that one runs, with the further arguments. Sets the exit code to 1 unless
 * every stage passes, and exits with 2 on an unknown name.
 */
export async function runStages(
	stages: Stages,
	[name, ...args]: readonly string[],
	lanes = 1,
	output: Output = FULL_OUTPUT,
): Promise<Outcomes> {
	if (name !== undefined) return runNamed(stages, name, args);
	const startedMs = performance.now();
	const outcomes: Record<string, Outcome> = {};
	const logs = new Map<string, string[]>();
	const runAll = async (group: Iterable<[string, Stage]>): Promise<void> => {
		for (const [known, stage] of group) {
			const lines: string[] = [];
			logs.set(known, lines);
			output.started(known);
			const outcome = await run(known, stage, [], (text) => {
				lines.push(text);
				output.line(known, text);
			});
			output.ended(known, outcome, lines);
			outcomes[known] = outcome;
		}
	};
	for (const batch of batchesOf(stages)) {
		// The lanes share one iterator, so each takes the next group of stages when it becomes free.
		const queue = Map.groupBy(batch, ([known, { rebuildsDist }]) => rebuildsDist || known).values();
		const runLane = async (): Promise<void> => {
			for (const group of queue) await runAll(group);
		};
		await Promise.all(Array.from({ length: lanes }, runLane));
	}
	const total: Outcome = { ok: Object.values(outcomes).every(({ ok }) => ok), seconds: secondsSince(startedMs) };
	const failed = [...logs].flatMap(([known, lines]) => (outcomes[known]?.ok ? [] : failedTests(lines)));
	const slow = [...logs].flatMap(([known, lines]) => slowTests(known, lines));
	if (slow.length > 0) console.log(`\n${slow.join('\n')}`);
	logs.set('total', [...logs.values()].flat());
	const table = Object.entries({ ...outcomes, total }).map(([known, outcome]) =>
		row(known, outcome, logs.get(known) ?? []),
	);
	console.log(`\n${[...failed, table.join('\n')].join('\n\n')}`);
	process.exitCode = total.ok ? 0 : 1;
	return outcomes;
}

/** A batch is one stage that runs alone, or consecutive stages that share the machine. */
function batchesOf(stages: Stages): readonly (readonly [string, Stage][])[] {
	const batches: [string, Stage][][] = [[]];
	for (const [name, stage] of Object.entries(stages)) {
		if (stage.isAlone) batches.push([[name, stage]], []);
		else batches.at(-1)?.push([name, stage]);
	}
	return batches;
}

async function runNamed(stages: Stages, name: string, args: readonly string[]): Promise<Outcomes> {
	const stage = new Map(Object.entries(stages)).get(name);
	if (stage === undefined) {
		if (name !== '--help') console.error(`There is no stage "${name}".`);
		console.log(`Name one stage, followed by its options: ${Object.keys(stages).join(', ')}`);
		process.exit(name === '--help' ? 0 : 2);
	}
	const outcome = await run(name, stage, args);
	process.exitCode = outcome.ok ? 0 : 1;
	return { [name]: outcome };
}

/** `onLine` receives the stage's output. Without it, the stage writes to the terminal itself. */
async function run(
	name: string,
	stage: Stage,
	args: readonly string[],
	onLine?: (text: string) => void,
): Promise<Outcome> {
	const { command, options = [], files = [], needs } = stage;
	if (needs !== undefined && !isMet(needs)) {
		const reason = `It needs ${needs.what}.`;
		console.error(`The stage ${name} cannot run. ${reason}`);
		return { ok: false, seconds: 0, reason };
	}
	const startedMs = performance.now();
	const words = ['-c', `${command} "$@"`, name, ...options, ...args, ...files];
	const stdio: StdioOptions = onLine === undefined ? 'inherit' : ['ignore', 'pipe', 'pipe'];
	const child = spawn('sh', words, { cwd: REPOSITORY, env: ENV, stdio });
	for (const input of [child.stdout, child.stderr]) {
		if (input !== null) createInterface({ input }).on('line', (text) => onLine?.(text));
	}
	const [status] = await once(child, 'close');
	return { ok: status === 0, seconds: secondsSince(startedMs) };
}

function secondsSince(startedMs: number): number {
	return Math.round((performance.now() - startedMs) / 1000);
}

function row(name: string, { ok, seconds, reason }: Outcome, lines: readonly string[]): string {
	if (reason !== undefined) return `NOT RUN${' '.repeat(10)}${name}. ${reason}`;
	return `${ok ? 'passed ' : 'FAILED '} ${String(seconds).padStart(5)} s  ${name.padEnd(12)} ${testCounts(lines)}`.trimEnd();
}

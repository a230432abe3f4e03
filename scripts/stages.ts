/** Runs a table of stages. A failed stage does not stop the later ones, so one run shows every failure. */
import { type StdioOptions, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';

export interface Stage {
	/** A shell command. The user's arguments follow it. */
	readonly command: string;
	/** A pattern of test files. It follows the user's arguments, because Node reads no options after it. */
	readonly files?: string;
	readonly needs?: Need | undefined;
	/** The other stages wait for this one. */
	readonly isFirst?: boolean;
}

/** What a stage needs beyond `npm ci` and Rust. */
export interface Need {
	/** A shell command that succeeds if the need is met. */
	readonly probe: string;
	/** Completes the sentence "It needs …". */
	readonly what: string;
}

export interface Outcome {
	readonly ok: boolean;
	readonly seconds: number;
	/** Why the stage could not run. */
	readonly reason?: string;
}

export type Stages = Readonly<Record<string, Stage>>;
export type Outcomes = Readonly<Record<string, Outcome>>;

export const REPOSITORY = resolve(import.meta.dirname, '..');
/** Without the CLI's compile cache, each test file and each fake process spends seconds on stripping types. */
const ENV = { NODE_COMPILE_CACHE: join(REPOSITORY, 'node_modules/.cache/poster-node'), ...process.env };

/** Node's runner ends with the place, the name and the error of each failed test. Cargo marks the name. */
const FAILED_TEST = /^test at .*(\n.*){1,4}|^test .* FAILED$/gm;

/** Most stages leave a core idle for part of their time, so two run at once. */
export const LANES = 2;
export const WORKER: Stage = { command: 'npm run --silent build:native --', isFirst: true };

/** A stage of Node's test runner. Only a hung test reaches the timeout. */
export function tests(files: string, concurrency = 1): Stage {
	return { command: `node --test --test-force-exit --test-timeout=1800000 --test-concurrency=${concurrency}`, files };
}

/**
 * Runs all stages in their order, `lanes` at a time, and prints the failed tests and each stage's duration. If the first
 * argument names a stage, only that one runs, with the further arguments. Sets the exit code to 1 unless every stage
 * passes, and exits with 2 on an unknown name.
 */
export async function runStages(stages: Stages, [name, ...args]: readonly string[], lanes = 1): Promise<Outcomes> {
	const selected = Object.entries(stages).filter(([known]) => known === (name ?? known));
	if (selected.length === 0) {
		if (name !== '--help') console.error(`There is no stage "${name}".`);
		console.log(`Name one stage, followed by its options, or none to run all: ${Object.keys(stages).join(', ')}`);
		process.exit(name === '--help' ? 0 : 2);
	}
	const startedMs = performance.now();
	const outcomes: Record<string, Outcome> = {};
	const failedTests: string[] = [];
	const runAll = async (queue: Iterable<[string, Stage]>, isLabelled: boolean): Promise<void> => {
		for (const [known, stage] of queue) {
			const output: string[] = [];
			const label = (text: string): void => {
				output.push(text);
				console.log(`[${known}] ${text}`);
			};
			const outcome = await run(known, stage, args, isLabelled ? label : undefined);
			if (!outcome.ok) failedTests.push(...(output.join('\n').match(FAILED_TEST) ?? []));
			outcomes[known] = outcome;
		}
	};
	const [first, rest] = [true, false].map((flag) => selected.filter(([, { isFirst = false }]) => isFirst === flag));
	await runAll(first ?? [], false);
	// The lanes share one iterator, so each takes the next stage when it becomes free.
	const queue = (rest ?? []).values();
	await Promise.all(Array.from({ length: lanes }, () => runAll(queue, lanes > 1 && name === undefined)));
	const total: Outcome = { ok: Object.values(outcomes).every(({ ok }) => ok), seconds: secondsSince(startedMs) };
	const table = Object.entries({ ...outcomes, total }).map(line);
	if (name === undefined) console.log(`\n${[...failedTests, table.join('\n')].join('\n\n')}`);
	process.exitCode = total.ok ? 0 : 1;
	return outcomes;
}

/** `onLine` receives the stage's output. Without it, the stage writes to the terminal itself. */
async function run(
	name: string,
	stage: Stage,
	args: readonly string[],
	onLine?: (text: string) => void,
): Promise<Outcome> {
	const { command, files, needs } = stage;
	console.error(`\n> ${name}: ${[command, ...args, files ?? ''].join(' ').trim()}`);
	if (needs !== undefined && spawnSync('sh', ['-c', needs.probe], { cwd: REPOSITORY, stdio: 'ignore' }).status !== 0) {
		const reason = `It needs ${needs.what}.`;
		console.error(`The stage ${name} cannot run. ${reason}`);
		return { ok: false, seconds: 0, reason };
	}
	const startedMs = performance.now();
	const words = ['-c', `${command} "$@"`, name, ...args, ...(files === undefined ? [] : [files])];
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

function line([name, { ok, seconds, reason }]: readonly [string, Outcome]): string {
	if (reason !== undefined) return `NOT RUN${' '.repeat(10)}${name}. ${reason}`;
	return `${ok ? 'passed ' : 'FAILED '} ${String(seconds).padStart(5)} s  ${name}`;
}

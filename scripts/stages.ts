/** Runs a table of stages. A failed stage does not stop the later ones, so one run shows every failure. */
import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';

export interface Stage {
	/** A shell command. The user's arguments follow it. */
	readonly command: string;
	/** A pattern of test files. It follows the user's arguments, because Node reads no options after it. */
	readonly files?: string;
	readonly needs?: Need | undefined;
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

/** A stage of Node's test runner. Only a hung test reaches the timeout. */
export function tests(files: string, concurrency = 1): Stage {
	return { command: `node --test --test-force-exit --test-timeout=1800000 --test-concurrency=${concurrency}`, files };
}

/**
 * Runs all stages and prints their durations. If the first argument names a stage, only that one runs, with the further
 * arguments. Sets the exit code to 1 unless every stage passes, and exits with 2 on an unknown name.
 */
export function runStages(stages: Stages, [name, ...args]: readonly string[]): Outcomes {
	const selected = Object.entries(stages).filter(([known]) => known === (name ?? known));
	if (selected.length === 0) {
		if (name !== '--help') console.error(`There is no stage "${name}".`);
		console.log(`Name one stage, followed by its options, or none to run all: ${Object.keys(stages).join(', ')}`);
		process.exit(name === '--help' ? 0 : 2);
	}
	const outcomes = selected.map(([known, stage]) => [known, run(known, stage, args)] as const);
	const total: Outcome = {
		ok: outcomes.every(([, { ok }]) => ok),
		seconds: outcomes.reduce((sum, [, { seconds }]) => sum + seconds, 0),
	};
	if (name === undefined) console.log(`\n${[...outcomes, ['total', total] as const].map(line).join('\n')}`);
	process.exitCode = total.ok ? 0 : 1;
	return Object.fromEntries(outcomes);
}

function run(name: string, { command, files, needs }: Stage, args: readonly string[]): Outcome {
	console.error(`\n> ${name}: ${[command, ...args, files ?? ''].join(' ').trim()}`);
	if (needs !== undefined && spawnSync('sh', ['-c', needs.probe], { cwd: REPOSITORY, stdio: 'ignore' }).status !== 0) {
		const reason = `It needs ${needs.what}.`;
		console.error(`The stage ${name} cannot run. ${reason}`);
		return { ok: false, seconds: 0, reason };
	}
	const startedMs = performance.now();
	const words = ['-c', `${command} "$@"`, name, ...args, ...(files === undefined ? [] : [files])];
	const { status } = spawnSync('sh', words, { cwd: REPOSITORY, stdio: 'inherit' });
	return { ok: status === 0, seconds: Math.round((performance.now() - startedMs) / 1000) };
}

function line([name, { ok, seconds, reason }]: readonly [string, Outcome]): string {
	if (reason !== undefined) return `NOT RUN${' '.repeat(10)}${name}. ${reason}`;
	return `${ok ? 'passed ' : 'FAILED '} ${String(seconds).padStart(5)} s  ${name}`;
}

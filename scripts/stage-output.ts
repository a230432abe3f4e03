/** Reads and shows what the stages of a run print. */

export interface Outcome {
	readonly ok: boolean;
	readonly seconds: number;
	/** Why the stage could not run. */
	readonly reason?: string;
}

export interface Output {
	started(stage: string): void;
	line(stage: string, text: string): void;
	ended(stage: string, outcome: Outcome, lines: readonly string[]): void;
}

/** Node's runner ends with the place, the name and the error of each failed test. Cargo marks the name. */
const FAILED_TEST = /^test at .*(\n.*){1,4}|^test .* FAILED$/gm;
const PASSED_TEST = /^\s*✔ |^test .* ok$/;
/** A test of Node's runner that is no subtest, with its duration. */
const TIMED_TEST = /^✔ (.*) \(([\d.]+)ms\)$/;
const SLOW_SECONDS = 10;
const SLOW_TESTS_SHOWN = 10;
/** The totals that Node's runner and Cargo print. */
const TOTALS = {
	passed: /^ℹ pass (\d+)|^test result: .* (\d+) passed/,
	failed: /^ℹ (?:fail|cancelled) (\d+)|^test result: .* (\d+) failed/,
	skipped: /^ℹ skipped (\d+)|^test result: .* (\d+) ignored/,
};
const PROGRESS_MS = process.stdout.isTTY ? 1_000 : 30_000;
const CLEAR_LINE = process.stdout.isTTY ? '\r\x1b[K' : '';

export function failedTests(lines: readonly string[]): readonly string[] {
	return lines.join('\n').match(FAILED_TEST) ?? [];
}

/** One line for each of a stage's slowest tests. */
export function slowTests(stage: string, lines: readonly string[]): readonly string[] {
	return lines
		.map((text) => TIMED_TEST.exec(text))
		.filter((match) => match !== null)
		.map(([, name, ms]) => ({ name, seconds: Math.round(Number(ms) / 1000) }))
		.filter(({ seconds }) => seconds >= SLOW_SECONDS)
		.sort((a, b) => b.seconds - a.seconds)
		.slice(0, SLOW_TESTS_SHOWN)
		.map(({ name, seconds }) => `slow    ${String(seconds).padStart(5)} s  ${stage.padEnd(12)} ${name}`);
}

/** For example "12 passed, 1 skipped". Empty for a stage without tests. */
export function testCounts(lines: readonly string[]): string {
	return Object.entries(TOTALS)
		.flatMap(([word, pattern]) => {
			const count = lines.reduce((sum, text) => sum + Number(pattern.exec(text)?.slice(1).join('') ?? 0), 0);
			return count > 0 ? [`${count} ${word}`] : [];
		})
		.join(', ');
}

/** Prints each line after its stage's name. */
export const FULL_OUTPUT: Output = {
	started: (stage) => console.log(`\n> ${stage}`),
	line: (stage, text) => console.log(`[${stage}] ${text}`),
	ended: () => undefined,
};

/** Prints a line of progress, and the log of a stage that failed. */
export class QuietOutput implements Output {
	readonly #running = new Map<string, { passed: number; lastLine: string }>();

	constructor() {
		setInterval(() => this.#showProgress(), PROGRESS_MS).unref();
	}

	started(stage: string): void {
		this.#running.set(stage, { passed: 0, lastLine: '' });
	}

	line(stage: string, text: string): void {
		const passed = (this.#running.get(stage)?.passed ?? 0) + Number(PASSED_TEST.test(text));
		this.#running.set(stage, { passed, lastLine: text.trim() });
	}

	ended(stage: string, { ok }: Outcome, lines: readonly string[]): void {
		this.#running.delete(stage);
		console.log(`${CLEAR_LINE}${stage} ${ok ? 'passed' : 'FAILED'}`);
		if (!ok) for (const text of lines) if (!PASSED_TEST.test(text)) FULL_OUTPUT.line(stage, text);
	}

	/** The start of the line of progress. */
	summary(): string {
		return `${Math.round(process.uptime())} s`;
	}

	/** Until a stage's first test has passed, its last line shows the progress of its build. */
	#showProgress(): void {
		if (this.#running.size === 0) return;
		const stages = [...this.#running].map(
			([stage, { passed, lastLine }]) => `${stage}: ${passed > 0 ? `${passed} tests` : lastLine || 'running'}`,
		);
		const text = `${this.summary()}  ${stages.join('; ')}`;
		process.stdout.write(process.stdout.isTTY ? CLEAR_LINE + text.slice(0, process.stdout.columns - 1) : `${text}\n`);
	}
}

/** Results go to stdout and diagnostics go to stderr, so a pipe carries only the result. */
import { forOperator } from '../../node/entry/home.ts';
import { escapeControls, safeLines } from '../../text/safe-text.ts';

const ESCAPE = '\u001b';
const COLOR = new RegExp(`(${ESCAPE}\\[\\d{1,2}m)`);

let isStdoutResult = true;

/**
 * A write can fail, as on a full disk, and Node would then end the process in the middle of its work. After this call
 * the command goes on. It exits with `failureCode` if its result was lost, unless the reader has left, as `| head` does.
 */
export function surviveOutputErrors(failureCode: number): void {
	process.stderr.on('error', () => undefined);
	let isReported = false;
	process.stdout.on('error', ({ code, message }: NodeJS.ErrnoException) => {
		// A closed terminal gives EIO.
		if (isReported || code === 'EPIPE' || (code === 'EIO' && process.stdout.isTTY)) return;
		isReported = true;
		printRemark(`${isStdoutResult ? 'error' : 'warning'}: cannot write to standard output: ${message}`);
		if (isStdoutResult) process.once('exit', () => (process.exitCode ||= failureCode));
	});
}

/** For a command that runs a node or fetches files. Its stdout is only a log, so a failed write is no failure. */
export function useStdoutAsLog(): void {
	isStdoutResult = false;
}

/** For a command that keeps running only to print. It exits at the first write that fails. */
export function exitWithStdout(): void {
	process.stdout.on('error', () => process.exit());
}

/** One JSON value on one line. */
export function printJson(value: unknown): void {
	process.stdout.write(`${escapeControls(JSON.stringify(value))}\n`);
}

export function printText(text: string): void {
	process.stdout.write(`${keepingColors(forOperator(text), escapeControls)}\n`);
}

/** The options that nearly every command has. */
export interface CommonOptions {
	readonly home: string;
	readonly json?: boolean;
}

/** Prints `value` with --json, and otherwise the text. */
export function printResult(json: boolean | undefined, value: unknown, text: () => string): void {
	if (json) printJson(value);
	else printText(text());
}

export function printRemark(text: string): void {
	process.stderr.write(`${safeScreen(text)}\n`);
}

/** For text that bypasses the functions above, such as a view that is redrawn. */
export function safeScreen(text: string): string {
	return keepingColors(forOperator(text), safeLines);
}

/**
 * Applies `clean` to everything except our own color codes, which it would escape. Without a terminal we write no
 * colors, so any such code comes from outside, and is cleaned too.
 */
function keepingColors(text: string, clean: (text: string) => string): string {
	if (!process.stdout.isTTY && process.env['FORCE_COLOR'] === undefined) return clean(text);
	return text
		.split(COLOR)
		.map((part, index) => (index % 2 === 0 ? clean(part) : part))
		.join('');
}

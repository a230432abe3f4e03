/** Results go to stdout and diagnostics go to stderr, so a pipe carries only the result. */
import { forOperator } from '../../node/entry/home.ts';
import { escapeControls, safeLines } from '../../text/safe-text.ts';

const ESCAPE = '\u001b';
const COLOR = new RegExp(`(${ESCAPE}\\[\\d{1,2}m)`);

let readerLeft = (): void => process.exit();

/** Exits quietly when the reader closes stdout, as `| head` does. */
export function exitOnClosedStdout(): void {
	process.stdout.on('error', (error: NodeJS.ErrnoException) => {
		// A closed terminal gives EIO.
		if (error.code !== 'EPIPE' && !(error.code === 'EIO' && process.stdout.isTTY)) throw error;
		readerLeft();
	});
}

/** Keeps the process running after stdout is closed. */
export function ignoreClosedStdout(): void {
	readerLeft = () => undefined;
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

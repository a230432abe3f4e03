/** A child's stderr as log lines: bounded in length and number, so that a chatty child cannot fill memory or disk. */
import type { Readable } from 'node:stream';
import type { Clock } from '../../../ports/clock.ts';
import type { Log } from '../../../ports/log.ts';

/** Logged stderr lines of one worker per window: a panic with its backtrace fits, a loop of them does not. */
export const NATIVE_STDERR_LINES = 200;
const NATIVE_STDERR_WINDOW_MS = 60_000;
const NATIVE_STDERR_LINE_CHARS = 2_000;
/** Lines with these prefixes are logged as warnings. */
const TROUBLE = /^(WARN|ERROR) /;

export function logStderr(stderr: Readable, log: Log, clock: Clock): void {
	let rest = '';
	let windowStart = clock.now();
	let lines = 0;
	let dropped = 0;

	function emit(line: string): void {
		if (line.length === 0) return;
		if (clock.now() - windowStart >= NATIVE_STDERR_WINDOW_MS) {
			if (dropped > 0) log.warn({ dropped }, 'native worker stderr lines were dropped');
			windowStart = clock.now();
			lines = 0;
			dropped = 0;
		}
		if (lines++ >= NATIVE_STDERR_LINES) dropped++;
		else if (TROUBLE.test(line)) log.warn({ line }, 'a native worker printed a line');
		else log.info({ line }, 'a native worker printed a line');
	}

	stderr.setEncoding('utf8');
	stderr.on('data', (text: string) => {
		const parts = (rest + text).split('\n');
		rest = (parts.pop() ?? '').slice(0, NATIVE_STDERR_LINE_CHARS);
		for (const part of parts) emit(part.slice(0, NATIVE_STDERR_LINE_CHARS));
	});
	stderr.on('end', () => emit(rest));
	// The exit of the process reports the cause.
	stderr.on('error', (cause) => log.debug({ error: cause }, 'native worker stderr broke'));
}

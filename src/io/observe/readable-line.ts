/** Formats a log line for a person at a terminal: the local time, the level, the sentence, and then the facts. */
import { safeLines, safeText } from '../../text/safe-text.ts';

/** A hash in hex, or a peer id. `claims` shows the start of a hash, and peer ids differ at their end. */
const HASH = /^[0-9a-f]{64}$/;
const PEER_ID = /^12D3KooW\w{44}$/;
const SHOWN_CHARS = 8;
const INDENT = ' '.repeat('00:00:00 error '.length);

/** `json` is one line from pino, without secrets. The facts named in `constant` are left out. */
export function readableLine(json: string, constant: readonly string[]): string {
	const { time, level, msg, error, ...facts }: Record<string, unknown> = JSON.parse(json);
	const pairs = Object.entries(facts)
		.filter(([name, value]) => value !== null && !constant.includes(name))
		.map(([name, value]) => `${name}=${valueText(value)}`);
	const [clockTime] = new Date(String(time)).toTimeString().split(' ');
	const details = pairs.length === 0 ? '' : `  (${pairs.join(' ')})`;
	const first = safeText(`${clockTime} ${String(level).padEnd(5)} ${String(msg)}${details}`);
	const further = errorTexts(error).flatMap((text) => safeLines(text).split('\n'));
	return `${[first, ...further].join(`\n${INDENT}`)}\n`;
}

function valueText(value: unknown): string {
	if (typeof value !== 'string' || /\s/.test(value)) return JSON.stringify(value);
	if (HASH.test(value)) return value.slice(0, SHOWN_CHARS);
	return PEER_ID.test(value) ? `…${value.slice(-SHOWN_CHARS)}` : value;
}

/** An error that has no code may be a bug, so it keeps its stack trace, which begins with its message. */
function errorTexts(error: unknown): string[] {
	if (error === undefined || error === null) return [];
	const { code, stack, message, advice, cause }: Record<string, unknown> = Object(error);
	if (typeof message !== 'string') return [valueText(error)];
	const causeMessage: unknown = Object(cause).message;
	const description = code === undefined ? (stack ?? message) : message;
	return [description, causeMessage, advice].filter((text) => typeof text === 'string');
}

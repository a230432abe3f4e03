/** Implements `Log` with pino: one JSON object per line on stderr, or readable lines on a terminal. Command output uses stdout. */
import { isatty } from 'node:tty';
import { pino } from 'pino';
import { setBounded } from '../../domain/collections/bounded-map.ts';
import { PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import type { Log } from '../../ports/log.ts';
import { safeJson } from '../../text/safe-text.ts';
import { createClock } from './clock.ts';
import { LineWriter } from './line-writer.ts';
import { readableLine } from './readable-line.ts';

export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

export interface LogOptions {
	readonly level: LogLevel;
	/** Fields added to every line, such as the node's name. */
	readonly base: Readonly<Record<string, string>>;
	/** File descriptor; 2 is stderr. */
	readonly destination: number;
}

export interface NodeLog extends Log {
	/** Resolves when all lines are written or dropped. */
	flush(): Promise<void>;
	/** Also applies to the existing children. */
	setLevel(level: LogLevel): void;
	/** From now on, a line with the id of one of these members also has its name. */
	addNames(members: readonly { readonly id: string; readonly name: string }[]): void;
	/** Writes every line, whatever the level. */
	readonly unfiltered: Log;
}

const STDERR = 2;
/** The keys that pino puts on every line. */
const PINO_KEYS = ['level', 'time', 'msg'];
const BUGS = ['TypeError', 'RangeError', 'ReferenceError', 'AssertionError'];
const RANKS = { debug: 0, info: 1, warn: 2, error: 3 } as const;

export function createLog(options: LogOptions): NodeLog {
	// Accessing process.stderr makes its pipe non-blocking. A stalled reader would otherwise block a thread and the exit.
	// oxlint-disable-next-line typescript/no-meaningless-void-operator
	if (options.destination === STDERR) void process.stderr;
	const writer = new LineWriter(createClock(), options.destination, (lines) =>
		log.warn({ lines }, 'log lines could not be written'),
	);
	const forTerminal = (json: string): string => readableLine(safeJson(json), Object.keys(options.base));
	const logger = pino(
		{
			level: 'debug',
			base: options.base,
			timestamp: pino.stdTimeFunctions.isoTime,
			formatters: { level: (level) => ({ level }) },
			hooks: { streamWrite: isatty(options.destination) ? forTerminal : safeJson },
			serializers: { error: errorFacts, cause: errorFacts },
		},
		writer,
	);
	let minLevel = options.level;
	const names = new Map<unknown, string>();
	const reservedKeys = [...PINO_KEYS, ...Object.keys(options.base)];
	const write: Write = (level, facts, message) => logger[level](fieldsOf(facts, reservedKeys, names), message);
	const log = logFrom((level, facts, message) => {
		if (RANKS[level] >= RANKS[minLevel]) write(level, facts, message);
	});
	const setLevel = (level: LogLevel): void => {
		minLevel = level;
	};
	// A removed member keeps its name, because the lines about its departure are still to come.
	const addNames: NodeLog['addNames'] = (members) => {
		for (const { id, name } of members) setBounded(names, id, name, 2 * limits.rosterPeers);
	};
	return { ...log, setLevel, addNames, unfiltered: logFrom(write), flush: () => writer.flush() };
}

type Write = (level: LogLevel, facts: object, message: string) => void;

/** A child merges its facts with those of each line. pino's own children would write a shared key twice. */
function logFrom(write: Write): Log {
	return {
		debug: (facts, message) => write('debug', facts, message),
		info: (facts, message) => write('info', facts, message),
		warn: (facts, message) => write('warn', facts, message),
		error: (facts, message) => write('error', facts, message),
		child: (context) => logFrom((level, facts, message) => write(level, { ...context, ...facts }, message)),
	};
}

/**
 * Adds a name to each member's id, as `peerName` to `peer`. A fact whose key every line already has is renamed: `node`
 * is always the writer of the line, so the `node` of an alarm becomes `nodeConcerned`.
 */
function fieldsOf(facts: object, reservedKeys: readonly string[], names: ReadonlyMap<unknown, string>): object {
	const fields: Record<string, unknown> = {};
	for (const [key, value] of Object.entries(facts)) {
		const field = reservedKeys.includes(key) ? `${key}Concerned` : key;
		fields[field] = value;
		if (names.has(value)) fields[`${field}Name`] = names.get(value);
	}
	return fields;
}

/**
 * Only a possible bug keeps its stack trace. A `PosterError` is expected, and so is a failed system call. So is the
 * cause of a `PosterError`, such as a closed connection or a timeout, unless its type points to a bug.
 */
function errorFacts(error: unknown, isCause = false): unknown {
	if (!(error instanceof Error)) return error;
	// A failed dial has one error for each address, and the best address comes first.
	if (isCause && error instanceof AggregateError) return errorFacts(error.errors[0], true);
	const isExpectedCause = isCause && !(error instanceof PosterError) && !BUGS.includes(error.name);
	if ('syscall' in error || isExpectedCause) return { ...pino.stdSerializers.err(error), stack: undefined };
	if (!(error instanceof PosterError)) return pino.stdSerializers.err(error);
	const cause = error.cause === undefined ? {} : { cause: errorFacts(error.cause, true) };
	const { code, message, advice, meta } = error;
	return { code, message, ...(advice !== undefined && { advice }), ...meta, ...cause };
}

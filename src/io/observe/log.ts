/** Implements `Log` with pino: one JSON object per line on stderr, or readable lines on a terminal. Command output uses stdout. */
import { isatty } from 'node:tty';
import { pino } from 'pino';
import { PosterError } from '../../domain/errors.ts';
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
	/** Writes every line, whatever the level. */
	readonly unfiltered: Log;
}

const STDERR = 2;
const RANKS = { debug: 0, info: 1, warn: 2, error: 3 } as const;

export function createLog(options: LogOptions): NodeLog {
	// Accessing process.stderr makes its pipe non-blocking. A stalled reader would otherwise block a thread and the exit.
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
	let lowest = options.level;
	const log = adapt(logger, (level) => RANKS[level] >= RANKS[lowest]);
	const setLevel = (level: LogLevel): void => {
		lowest = level;
	};
	return { ...log, setLevel, unfiltered: adapt(logger, () => true), flush: () => writer.flush() };
}

function adapt(logger: pino.Logger, isShown: (level: LogLevel) => boolean): Log {
	const at =
		(level: LogLevel): Log['info'] =>
		(facts, message) => {
			if (isShown(level)) logger[level](facts, message);
		};
	return {
		debug: at('debug'),
		info: at('info'),
		warn: at('warn'),
		error: at('error'),
		child: (facts) => adapt(logger.child(facts), isShown),
	};
}

/** Serializes a `PosterError` without a stack trace. Other errors are bugs and keep theirs. */
function errorFacts(error: unknown): unknown {
	if (!(error instanceof PosterError)) return error instanceof Error ? pino.stdSerializers.err(error) : error;
	const cause = error.cause === undefined ? {} : { cause: errorFacts(error.cause) };
	const { code, message, advice, meta } = error;
	return { code, message, ...(advice !== undefined && { advice }), ...meta, ...cause };
}

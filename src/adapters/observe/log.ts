/** Implements `Log` with pino: one JSON object per line on stderr. Command output uses stdout. */
import { pino } from 'pino';
import { PosterError } from '../../domain/errors.ts';
import { safeJson } from '../../domain/safe-text.ts';
import type { Log } from '../../ports/log.ts';
import { createClock } from './clock.ts';
import { LineWriter } from './line-writer.ts';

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
}

const STDERR = 2;

export function createLog(options: LogOptions): NodeLog {
	// Accessing process.stderr makes its pipe non-blocking. A stalled reader would otherwise block a thread and the exit.
	if (options.destination === STDERR) void process.stderr;
	const writer = new LineWriter(createClock(), options.destination, (lines) =>
		logger.warn({ lines }, 'log lines could not be written'),
	);
	const logger = pino(
		{
			level: options.level,
			base: options.base,
			timestamp: pino.stdTimeFunctions.isoTime,
			formatters: { level: (level) => ({ level }) },
			hooks: { streamWrite: safeJson },
			serializers: { error: errorFacts, cause: errorFacts },
		},
		writer,
	);
	return { ...adapt(logger), flush: () => writer.flush() };
}

function adapt(logger: pino.Logger): Log {
	return {
		debug: (facts, message) => logger.debug(facts, message),
		info: (facts, message) => logger.info(facts, message),
		warn: (facts, message) => logger.warn(facts, message),
		error: (facts, message) => logger.error(facts, message),
		child: (facts) => adapt(logger.child(facts)),
	};
}

/** Serializes a `PosterError` without a stack trace. Other errors are bugs and keep theirs. */
function errorFacts(error: unknown): unknown {
	if (!(error instanceof PosterError)) return error instanceof Error ? pino.stdSerializers.err(error) : error;
	const cause = error.cause === undefined ? {} : { cause: errorFacts(error.cause) };
	const { code, message, advice, meta } = error;
	return { code, message, ...(advice !== undefined && { advice }), ...meta, ...cause };
}

/**
 * Forwards libp2p's errors to the log at debug level, because libp2p logs every failed dial as an error. Its other
 * output is disabled, because it would be formatted for every frame.
 */
import { format } from 'node:util';
import type { ComponentLogger, Logger } from '@libp2p/interface';
import type { Log } from '../../ports/log.ts';

export function componentLogger(log: Log): ComponentLogger {
	return { forComponent: (name) => scopedLogger(log, name) };
}

function scopedLogger(log: Log, component: string): Logger {
	const logger = (): void => undefined;
	return Object.assign(logger, {
		enabled: false,
		trace: (): void => undefined,
		error: (formatter: unknown, ...args: unknown[]): void => {
			log.debug({ component, detail: printf(formatter, args) }, 'libp2p reported an error');
		},
		newScope: (name: string): Logger => scopedLogger(log, `${component}:${name}`),
	});
}

/** Formats all of libp2p's placeholders (%e, %p, %a and so on) as strings. */
function printf(formatter: unknown, args: readonly unknown[]): string {
	const text = typeof formatter === 'string' ? formatter.replace(/%[a-z]/g, '%s') : String(formatter);
	return format(text, ...args.map((arg) => (arg instanceof Error ? `${arg.name}: ${arg.message}` : String(arg))));
}

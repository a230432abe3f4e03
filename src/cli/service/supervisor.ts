/** Reports the progress and the failure of a start to systemd, and feeds its watchdog. Does nothing outside a service. */
import { execFile } from 'node:child_process';
import { hasCode, isPosterError, PosterError } from '../../domain/errors.ts';
import { homeFlag, isWithin } from '../../node/entry/home.ts';
import { printRemark } from '../terminal/output.ts';
import { findUnit, type InstalledUnit, reinstallAdvice } from './installed.ts';

const { NOTIFY_SOCKET, INVOCATION_ID, PATH, POSTER_WATCHDOG_SEC } = process.env;
// A worker must not speak for the node.
delete process.env['NOTIFY_SOCKET'];

const FEED_MS = 30_000;

/** Sets the text in `systemctl status`. */
export function notify(status: string, ...flags: readonly '--ready'[]): Promise<void> {
	return send([`--status=${status.replace(/\s*\n\s*/g, ' ')}`, ...flags]);
}

/**
 * Has systemd restart the node if its event loop stands still. The node arms the watchdog itself, because `WatchdogSec`
 * would also kill an earlier release after a rollback.
 */
export async function startWatchdog(): Promise<void> {
	const seconds = Number(POSTER_WATCHDOG_SEC);
	if (!Number.isSafeInteger(seconds) || seconds <= 0) return;
	// `execFile` throws if the machine lacks memory. The next sign of life may pass.
	const feed = (): Promise<void> => send([`WATCHDOG_USEC=${seconds * 1e6}`, 'WATCHDOG=1']).catch(() => undefined);
	setInterval(() => void feed(), Math.min(FEED_MS, (seconds * 1000) / 4)).unref();
	await feed();
}

/** Node has no datagram sockets for local use, so systemd's own tool sends the message. */
function send(args: readonly string[]): Promise<void> {
	if (NOTIFY_SOCKET === undefined) return Promise.resolve();
	return new Promise((resolve) => {
		execFile('systemd-notify', args, { env: { NOTIFY_SOCKET, PATH } }, (error) => {
			if (error !== null) printRemark(`Cannot report to systemd: ${error.message}`);
			resolve();
		});
	});
}

/** Rethrows the error that ended the node, after it is shown in `systemctl status`. */
export async function reportFailure(cause: unknown, home: string): Promise<never> {
	const unit = INVOCATION_ID === undefined ? undefined : await findUnit(home);
	const error = (unit && blockedByUnit(cause, home, unit)) ?? cause;
	if (isPosterError(error)) await notify(`${error.message}. ${error.advice ?? ''}`);
	throw error;
}

/**
 * Explains an error that the unit may have caused.
 *
 * A restart cannot make a directory writable that the unit does not list, so that error ends the restarts. A listed
 * directory may still be waiting for its mount.
 */
export function blockedByUnit(cause: unknown, home: string, unit: InstalledUnit): PosterError | undefined {
	if (!(cause instanceof Error)) return undefined;
	if (isPosterError(cause, 'config-path')) {
		const doctor = `sudo poster-node doctor${homeFlag(home)}`;
		const advice = `${cause.advice} If the path is right, \`${doctor}\` says how to let the service read it.`;
		return new PosterError(cause.code, cause.message, { advice, meta: cause.meta });
	}
	const { path } = cause as NodeJS.ErrnoException;
	if (!hasCode(cause, 'EROFS') || path === undefined) return blockedByUnit(cause.cause, home, unit);
	if (unit.writable().some((folder) => isWithin(path, folder) || isWithin(folder, path))) return undefined;
	return new PosterError('config-service', `${unit.name}.service does not let the node write ${path}`, {
		cause,
		advice: reinstallAdvice(home, unit),
	});
}

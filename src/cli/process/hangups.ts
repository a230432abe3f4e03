/**
 * What SIGHUP does. It asks a node to reload its config. It ends any other command, unless that runs under nohup, which
 * bin/poster-node detects. This file imports nothing, so that the signal can be caught early.
 */

const isStart = process.argv.slice(2).find((word) => !word.startsWith('-')) === 'start';
const isIgnored = !isStart && process.env['POSTER_NOHUP'] !== undefined;

/** For a list of the signals that a command acts on. Empty if it must ignore SIGHUP. */
export const HANGUP = isIgnored ? [] : (['SIGHUP'] as const);

let listener = postpone;
let isPending = false;

function hangup(): void {
	listener();
}

function postpone(): void {
	isPending = true;
	process.stderr.write('Received SIGHUP. The node reloads its config once it has started.\n');
}

/** Call this before loading the commands, which takes long enough for a SIGHUP to arrive. */
export function catchHangupsEarly(): void {
	if (isStart) surviveHangups();
	if (isIgnored) process.on('SIGHUP', () => undefined);
}

/** From now on, neither SIGHUP nor the closed terminal that sends it ends the process. Idempotent. */
export function surviveHangups(): void {
	if (process.listeners('SIGHUP').includes(hangup)) return;
	process.on('SIGHUP', hangup);
	process.stderr.on('error', () => undefined);
}

/** Calls `reload` for each SIGHUP, and at once if one has arrived during the start. */
export function onHangup(reload: () => void): void {
	listener = reload;
	if (isPending) reload();
}

/** Where the home is when a command has no --home, and how a printed command reaches it. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { homedir, userInfo } from 'node:os';
import { join, relative } from 'node:path';
import { shellCommand } from '../../../text/shell.ts';

/** The Debian package and `service --install --own-user` create this user and its home. */
export const SERVICE_USER = 'poster-node';
export const SERVICE_HOME = '/var/lib/poster-node';

export function personalHome(folder = homedir()): string {
	return join(folder, '.poster-node');
}

/** The first that exists of: this user's home, that of the user who called sudo, and the service's. */
export function defaultHome(): string {
	const own = personalHome();
	if (existsSync(own)) return own;
	const caller = callersFolder();
	// A script that points HOME at a scratch directory must not reach the machine's real node.
	if (![accountFolder(), caller].includes(homedir())) return own;
	return [personalHome(caller), SERVICE_HOME].find((root) => existsSync(root)) ?? own;
}

/** Under sudo, the home directory of the user who called it. */
export function callersFolder(): string | undefined {
	const { SUDO_USER } = process.env;
	if (!SUDO_USER || process.getuid?.() !== 0) return undefined;
	const { status, stdout } = spawnSync('getent', ['passwd', SUDO_USER], { encoding: 'utf8' });
	return status === 0 ? stdout.split(':')[5] : undefined;
}

/** Undefined for a user id without an account, as in a container. */
function accountFolder(): string | undefined {
	try {
		return userInfo().homedir;
	} catch {
		return undefined;
	}
}

/** The first words of a printed command for this home. Nobody logs in as the service's user. */
export function commandFor(root: string): string {
	return root === SERVICE_HOME ? 'sudo poster-node' : 'poster-node';
}

/** In a terminal, the node of the service's home would run as root. */
export function startCommandFor(root: string): string {
	return root === SERVICE_HOME ? 'sudo poster-node start --service' : 'poster-node start';
}

/** The --home flag of a printed command, or nothing for the default home. */
export function homeFlag(root: string): string {
	return root === defaultHome() ? '' : ` --home ${shellCommand([root])}`;
}

export function isWithin(path: string, folder: string): boolean {
	return !/^\.\.(\/|$)/.test(relative(folder, path));
}

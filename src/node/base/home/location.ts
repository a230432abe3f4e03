/**
 * Where the home is when a command has no --home, and how a printed command reaches it.
 *
 * A command that root starts on another user's home drops its privileges, and continues as that user. This file calls
 * such a command "separated", after privilege separation (docs/development/sudo.md).
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { homedir, type UserInfo, userInfo } from 'node:os';
import { join, relative } from 'node:path';
import { shellCommand } from '../../../text/shell.ts';
import { withSudo } from '../../../text/sudo.ts';

/** The Debian package and `service --install --own-user` create this user and its home. */
export const SERVICE_USER = 'poster-node';
export const SERVICE_HOME = '/var/lib/poster-node';

/** Set when root's command becomes another user. Printed commands are still for the operator who typed it. */
let separated: { readonly home: string; readonly operatorsDefault: string } | undefined;

export function markSeparated(home: string): void {
	separated = { home, operatorsDefault: defaultHome() };
}

/** True if root has started this command, and it now runs as the home's owner. */
export function isSeparated(): boolean {
	return separated !== undefined;
}

/** The advice for a separated command that is denied access to `path`. Undefined for any other command. */
export function separatedAdvice(path: string): string | undefined {
	const { USER } = process.env;
	if (separated === undefined) return undefined;
	const fix = isWithin(path, separated.home)
		? `If root has left files there, run \`${shellCommand(['sudo', 'chown', '-R', `${USER}:`, `${separated.home}/`])}\`.`
		: 'Give that user access, or use another path.';
	return `A command of root runs as the home's owner, ${USER}. ${fix}`;
}

export function personalHome(folder = homedir()): string {
	return join(folder, '.poster-node');
}

/** The first that exists of: this user's home, that of the user who called sudo, and the service's. */
export function defaultHome(): string {
	if (separated !== undefined) return separated.operatorsDefault;
	const personal = personalHome();
	if (existsSync(personal)) return personal;
	const sudoUserFolder = callersFolder();
	// A script that points HOME at a scratch directory must not reach the machine's real node.
	const isHomeRedirected = ![ownAccount()?.homedir, sudoUserFolder].includes(homedir());
	if (isHomeRedirected) return personal;
	return [personalHome(sudoUserFolder), SERVICE_HOME].find((root) => existsSync(root)) ?? personal;
}

/** Under sudo, the home directory of the user who called it. */
export function callersFolder(): string | undefined {
	const { SUDO_USER } = process.env;
	if (!SUDO_USER || process.getuid?.() !== 0) return undefined;
	return accountFields(SUDO_USER)[5];
}

/** Undefined if this machine has no such user. */
export function serviceUid(): number | undefined {
	const uid = accountFields(SERVICE_USER)[2];
	return uid === undefined ? undefined : Number(uid);
}

/** True if the package or `--own-user` has created the service's user, with the description in sysusers.conf. */
export function hasOwnUser(): boolean {
	return accountFields(SERVICE_USER)[4] === 'poster-node service';
}

const accounts = new Map<string, readonly string[]>();

/** The fields of passwd(5), or none. Index 2 is the user id, 4 the description, and 5 the home directory. */
function accountFields(user: string): readonly string[] {
	if (!accounts.has(user)) {
		const { status, stdout } = spawnSync('getent', ['passwd', user], { encoding: 'utf8' });
		accounts.set(user, status === 0 ? stdout.split(':') : []);
	}
	return accounts.get(user) ?? [];
}

/** Undefined for a user id without an account, as in a container. */
function ownAccount(): UserInfo<string> | undefined {
	try {
		return userInfo();
	} catch {
		return undefined;
	}
}

export function isServiceUser(): boolean {
	return ownAccount()?.username === SERVICE_USER;
}

/**
 * Puts `sudo` before the commands in a text, if the operator of this machine needs it: because this command needed it, or
 * because nobody logs in as the service's user. All printed text passes through here. Call it yourself only for a command
 * in JSON, or to name the home, `root`, that the commands are for.
 */
export function forOperator(text: string, root?: string): string {
	const isUnderSudo = process.getuid?.() === 0 && process.env['SUDO_USER'] !== undefined;
	return isUnderSudo || isSeparated() || isServiceUser() || root === SERVICE_HOME ? withSudo(text) : text;
}

/** The command that starts a home's node. In a terminal, the service's node would run as root, so it gets --service. */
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

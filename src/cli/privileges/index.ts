/**
 * Privilege separation, as in OpenSSH.
 *
 * The operator types `sudo` before each command, but the service can write its home, and may have been taken over. So
 * root's process only monitors. It runs the command in a child, which becomes the home's owner before it reads the home
 * or asks the node. For the few things that need root, the child sends a request. requests.ts lists them.
 *
 * Such a command is called separated. One that another user runs, or that root runs on its own home, is not.
 * docs/development/sudo.md has the overview.
 */

import { once } from 'node:events';
import { resolve } from 'node:path';
import type { Command } from 'commander';
import { limits } from '../../domain/limits.ts';
import { isSeparated, markSeparated, SERVICE_USER } from '../../node/entry/home.ts';
import { HANGUP } from '../process/hangups.ts';
import type { Account } from '../service/account.ts';
import type { Flags, Grant } from './grant.ts';
import { asUser, dropPrivileges } from './identity.ts';
import { ifAllowed, type Outcome, resultOf, serve, startChild } from './monitor.ts';
import { accountOf, userFor } from './owners.ts';
import type { Requests } from './requests.ts';

/** Tells the child which user it must become. */
const OWNER_VARIABLE = 'POSTER_HOME_OWNER';
/** These first read the operator's own files as root, and then call `becomeOwner` themselves. */
const STARTS_AS_ROOT = ['init', 'restore', 'roster miner import'];
/** These load the config, and so may need paths that the installed unit does not show. */
const LOADS_CONFIG = /^(doctor|config|params|bench|roster (network|miner (import|senders)))\b/;
/** The flags that may be relative, and that the child reads after it has left the working directory. */
const PATH_FLAGS = ['home', 'config', 'dir', 'keys', 'params', 'testParameters'];

/** The command, its flags and the user to become. Set only in the child. */
let childGrant: (Grant & { readonly owner: Account }) | undefined;

/**
 * Call this before a command runs. `words` is its name, such as `roster add`.
 *
 * For a separated command it runs twice. In root's process, it replaces the command's action with the monitor. The
 * child parses the same command line, finds `OWNER_VARIABLE` set, and becomes that user.
 */
export async function separatePrivileges(action: Command, words: string): Promise<void> {
	if (process.getuid?.() !== 0 || action.optsWithGlobals()['home'] === undefined) return;
	const { invite, bootstrap, home, config } = action.optsWithGlobals();
	const joinsMesh = words === 'start' && (invite ?? bootstrap) !== undefined;
	const startsAsRoot = STARTS_AS_ROOT.includes(words) || joinsMesh;
	const mayCreateHome = startsAsRoot && words !== 'roster miner import';
	// Set only in the child, which has an IPC channel to the monitor.
	const uidFromMonitor = process.send && process.env[OWNER_VARIABLE];
	const uid = uidFromMonitor ? Number(uidFromMonitor) : await userFor(home, config, mayCreateHome);
	if (uid === 0) return;
	for (const command of [action, action.parent]) {
		for (const flag of PATH_FLAGS) {
			const path: string | undefined = command?.getOptionValue(flag);
			if (path !== undefined) command?.setOptionValue(flag, resolve(path));
		}
	}
	const flags = { ...action.optsWithGlobals<Flags>(), file: action.processedArgs[0] };
	const grant = { words, flags, owner: await accountOf(uid) };
	if (!uidFromMonitor) return void action.action(() => monitor(grant));

	// This is the child. It ends if the monitor does.
	delete process.env[OWNER_VARIABLE];
	childGrant = grant;
	process.once('disconnect', () => process.kill(process.pid, 'SIGTERM')).channel?.unref();
	if (!startsAsRoot) await becomeOwner();
}

/** Root's part: starts the child, in a mount namespace of its own if possible (view.ts), and answers its requests. */
async function monitor(grant: Grant & { readonly owner: Account }): Promise<void> {
	const [{ answer }, namespace, noSetuid] = await Promise.all([
		import('./requests.ts'),
		ifAllowed('unshare', '--mount', '--propagation', 'slave'),
		// Like the unit, forbid setuid programs. A node outside a unit is exempt: it may need the helper of NVIDIA's
		// driver.
		isSupervised(grant) ? [] : ifAllowed('setpriv', '--no-new-privs'),
	]);
	for (const signal of HANGUP) process.removeAllListeners(signal);
	const env = { ...process.env, [OWNER_VARIABLE]: String(grant.owner.uid) };
	const child = startChild([...namespace, ...noSetuid], '../main', process.argv.slice(2), env);
	// An ext-prover ends with the program that has started it, which the child cannot see.
	const parent = process.ppid;
	if (grant.words === 'ext-prover')
		setInterval(() => process.ppid === parent || child.kill(), limits.adapterPollMs).unref();
	const viewer = namespace.length > 0 ? child.pid : undefined;
	await serve(child, (request) => answer({ ...grant, viewer }, request));
}

/**
 * True if root starts the node itself, as a supervisor other than our unit does. Such a node keeps all of root's
 * variables, because they carry its tokens. The package's node is excluded: it gets its variables from its unit.
 */
function isSupervised({ words, flags, owner }: Grant): boolean {
	return words === 'start' && !flags.service && owner?.name !== SERVICE_USER;
}

/** True if this command has become another user, or will. */
export function actsForOwner(): boolean {
	return childGrant !== undefined;
}

/** Gives up root for good. It does nothing in a command that is not separated, or that has done so already. */
export async function becomeOwner(): Promise<void> {
	if (childGrant === undefined || isSeparated()) return;
	const { words, flags, owner } = childGrant;
	const { harmlessVariables, serviceVariables } = await import('./environment.ts');
	const variables = isSupervised(childGrant)
		? { ...process.env }
		: { ...harmlessVariables(process.env), ...(await serviceVariables(flags.home)) };
	const workingDirectory = process.cwd();
	markSeparated(flags.home);
	await askRoot('showOwnFiles', flags);
	for (const name of Object.keys(process.env)) delete process.env[name];
	Object.assign(process.env, variables, { HOME: owner.folder, USER: owner.name, LOGNAME: owner.name });
	// An inherited working directory stays usable even if the new user may not enter its parents. So leave it, and enter
	// it again as that user.
	process.chdir('/');
	dropPrivileges(owner);
	await Promise.try(() => process.chdir(workingDirectory)).catch(() => undefined);
	if (LOADS_CONFIG.test(words)) await showConfiguredPaths(flags);
}

/** For a step in the home, before the command can give up root for good. */
export function asOwner<T>(step: () => Promise<T>): Promise<T> {
	return childGrant === undefined ? step() : asUser(childGrant.owner, step);
}

/** Asks root to show the miner's directories that the config names. */
export async function showConfiguredPaths(flags: Flags): Promise<void> {
	if (childGrant === undefined) return;
	const { configuredPaths } = await import('../home/configured-paths.ts');
	for await (const paths of configuredPaths(flags)) await askRoot('showMinerFiles', flags, paths);
}

type Arguments<Name extends keyof Requests> = Requests[Name] extends (grant: Grant, ...rest: infer Rest) => unknown
	? Rest
	: never;
type Result<Name extends keyof Requests> = Awaited<ReturnType<Requests[Name]>>;

/** Answers carry no id, so only one request is open at a time. */
let lastRequest: Promise<unknown> = Promise.resolve();

/** A command that is not separated answers the request itself. The monitor ignores `flags`, and uses its own. */
export async function askRoot<Name extends keyof Requests>(
	name: Name,
	flags: Flags,
	...args: Arguments<Name>
): Promise<Result<Name>> {
	if (childGrant === undefined) {
		const { REQUESTS } = await import('./requests.ts');
		return (REQUESTS[name] as (...all: unknown[]) => Result<Name>)({ words: '', flags }, ...args);
	}
	const answered = lastRequest.then(async () => {
		const answer = once(process, 'message');
		process.channel?.ref();
		process.send?.({ name, args });
		const [outcome] = await answer;
		process.channel?.unref();
		return outcome as Outcome;
	});
	lastRequest = answered;
	return resultOf(await answered) as Result<Name>;
}

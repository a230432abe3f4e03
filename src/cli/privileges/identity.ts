/** Changes the user of this process, for good or for one step. */
import { closeSync, readdirSync, readFileSync } from 'node:fs';
import { flushCompileCache } from 'node:module';
import { PosterError } from '../../domain/errors.ts';
import type { Account } from '../service/account.ts';

/** Node's types lack `initgroups`, and make the others optional because of Windows. */
const ids = process as unknown as Required<NodeJS.Process> & { initgroups(user: string, gid: number): void };
const CLOSE_ON_EXEC = 0o2000000;

/**
 * Sets the real, effective and saved ids, so there is no way back. The kernel then also keeps that user's other
 * processes from reading this one's memory, environment and descriptors. Throws `home-owner`.
 */
export function dropPrivileges(account: Account): void {
	// The cache belongs to root.
	flushCompileCache();
	closeInheritedFiles();
	try {
		joinGroups(account);
		ids.setgid(account.gid);
		ids.setuid(account.uid);
	} catch (cause) {
		throw new PosterError('home-owner', `this process cannot become ${account.name}, who owns the files`, {
			cause,
			advice: `Run it as ${account.name}. For a service, run \`sudo poster-node service --install\`, and remove any User= of your own.`,
		});
	}
}

/** The ids belong to the whole process, so nothing else may run meanwhile. */
export async function asUser<T>(account: Account, step: () => Promise<T>): Promise<T> {
	if (account.uid === ids.geteuid()) return step();
	const [groups, gid] = [ids.getgroups(), ids.getegid()];
	joinGroups(account);
	ids.setegid(account.gid);
	ids.seteuid(account.uid);
	try {
		return await step();
	} finally {
		ids.seteuid(0);
		ids.setegid(gid);
		ids.setgroups(groups);
	}
}

function joinGroups({ name, uid, gid }: Account): void {
	// `accountOf` names a user without an account by its id. It has no groups to look up.
	if (name === String(uid)) ids.setgroups([gid]);
	else ids.initgroups(name, gid);
}

/** Node marks its own descriptors to close at an exec, but not all of those that root's shell has left open. */
function closeInheritedFiles(): void {
	if (process.platform !== 'linux') return;
	for (const descriptor of readdirSync('/proc/self/fd').map(Number)) {
		try {
			const flags = /^flags:\s*(\d+)/m.exec(readFileSync(`/proc/self/fdinfo/${descriptor}`, 'utf8'))?.[1] ?? '';
			if (descriptor > 2 && (Number.parseInt(flags, 8) & CLOSE_ON_EXEC) === 0) closeSync(descriptor);
		} catch {
			// The listing's own descriptor is already closed.
		}
	}
}

/** The user that runs a service, and what that user may do. */
import { execFile, spawn } from 'node:child_process';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { shellCommand } from '../../text/shell.ts';

export interface Account {
	readonly name: string;
	readonly uid: number;
	readonly gid: number;
	readonly folder: string;
}

/** Looks up a user by name or id. */
export async function findAccount(user: string | number): Promise<Account | undefined> {
	const found = await promisify(execFile)('getent', ['passwd', String(user)]).catch(() => undefined);
	const [name, , uid, gid, , folder = '/'] = found?.stdout.split(':') ?? [];
	return name ? { name, uid: Number(uid), gid: Number(gid), folder } : undefined;
}

/** The service runs as this user, because nobody else can read the keys. Rejects with `home-owner`. */
export async function ownerOf(home: string): Promise<Account> {
	const { uid } = await stat(join(home, 'identity.key'));
	const account = await findAccount(uid);
	if (account !== undefined) return account;
	throw new PosterError('home-owner', `the keys in ${home} belong to uid ${uid}, which is no user of this machine`, {
		advice: `Give the home to the user that should run the node: sudo chown -R USER: ${shellCommand([home])}`,
	});
}

/**
 * Whether a command succeeds for this user. Undefined if it hangs, as on a dead mount. Root enters `folder` first, so
 * the permissions of the directories above it do not count.
 */
export function succeedsAs(
	{ uid, gid }: Account,
	words: readonly string[],
	folder = '/',
): Promise<boolean | undefined> {
	const become = process.getuid?.() === uid ? [] : ['setpriv', `--reuid=${uid}`, `--regid=${gid}`, '--init-groups'];
	const signal = AbortSignal.timeout(limits.pathProbeMs);
	const child = spawn('env', ['-C', folder, ...become, ...words], { stdio: 'ignore', signal, killSignal: 'SIGKILL' });
	return new Promise((resolve) => {
		child.once('exit', (code) => resolve(code === 0));
		child.once('error', () => {
			// A process that waits for a mount can outlive SIGKILL.
			child.unref();
			resolve(undefined);
		});
	});
}

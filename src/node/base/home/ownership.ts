/**
 * The operator runs commands with sudo, while the node runs as the home's owner. The node could not read a secret file
 * of root. So whatever root's command writes into the home is given to the owner. Nothing outside the home changes hands.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, type Stats, statSync } from 'node:fs';
import { lchown } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { hasCode } from '../../../domain/errors.ts';
import { isWithin, SERVICE_HOME } from './location.ts';

type Owner = Pick<Stats, 'uid' | 'gid'>;

/** LevelDB, the workers and others write these without the helpers in files.ts. */
const DATA_FOLDERS = ['store', 'spool', 'decoded', 'recorder', 'test-params', 'workers', 'sector-index', 'p-aux'];

/** Set only while root runs a command on another user's home. */
let served: { readonly root: string; readonly owner: Owner } | undefined;

/** Call this once, before a command writes into its home. */
export function actForOwner(root: string): void {
	const owner = otherOwner(root);
	if (owner === undefined) return;
	served = { root, owner };
	process.once('exit', giveDataToOwner);
}

/** True if root prepares the service's home. That node cannot read the secret files that this command can. */
export function writesForService(root: string): boolean {
	return resolve(root) === SERVICE_HOME && otherOwner(SERVICE_HOME) !== undefined;
}

/** For a file or directory that this process has just created. */
export async function giveToOwner(path: string): Promise<void> {
	if (served === undefined || !isWithin(path, served.root)) return;
	await lchown(path, served.owner.uid, served.owner.gid).catch((error: unknown) => {
		// A node that runs as root in a sandbox may not give files away, and can read them itself.
		if (!hasCode(error, 'EPERM')) throw error;
	});
}

export function giveDataToOwner(): void {
	if (served === undefined) return;
	const { root, owner } = served;
	const folders = DATA_FOLDERS.map((name) => join(root, name)).filter((path) => existsSync(path));
	if (folders.length === 0) return;
	// The result is ignored, because a running node deletes files during the walk. Links are not followed.
	spawnSync('chown', ['-R', '-P', '--from=0', `${owner.uid}:${owner.gid}`, ...folders]);
}

/** A home belongs to the owner of its identity. Only the service's home has an owner before it has keys. */
function otherOwner(root: string): Owner | undefined {
	if (process.getuid?.() !== 0) return undefined;
	const marker = [join(root, 'identity.key'), ...(root === SERVICE_HOME ? [root] : [])].find((path) =>
		existsSync(path),
	);
	const owner = marker === undefined ? undefined : statSync(marker);
	return owner?.uid === 0 ? undefined : owner;
}

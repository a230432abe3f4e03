/**
 * Prepares bellperson's lock files in `lock_dir`, through which a GPU slot and Lotus share a GPU. Our worker only reads
 * them. Lotus opens them with O_CREAT for writing and panics if that fails, so every user must be able to write ours.
 */
import { constants } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode, PosterError } from '../../../domain/errors.ts';
import { shellCommand } from '../../../text/shell.ts';
import type { Config } from '../../base/config/config.ts';

const LOCKS = ['bellman.priority.lock', 'bellman.gpu.lock'];
const STICKY = 0o1000;
const SHARED_MODE = 0o666;

/** Rejects with `config-locks` if a lock file cannot be used. */
export async function checkGpuLocks({ prover }: Pick<Config, 'prover'>): Promise<void> {
	for (const { kind, lockDir } of prover?.slots ?? []) {
		if (kind === 'gpu' && lockDir !== undefined) await checkLockDir(lockDir);
	}
}

/** The same for one slot. */
export async function checkLockDir(lockDir: string): Promise<void> {
	for (const name of LOCKS) {
		const path = join(lockDir, name);
		await prepare(path, lockDir).catch((cause: unknown) => {
			throw new PosterError('config-locks', `[prover] lock_dir: ${path} cannot be opened`, {
				cause,
				advice: lockAdvice(lockDir, cause),
				meta: { option: '[prover] lock_dir', path },
			});
		});
	}
}

/** The service has its own user, who may not create files in the sealer's directory. */
function lockAdvice(lockDir: string, cause: unknown): string {
	if (hasCode(cause, 'EACCES')) {
		const admit = shellCommand(['sudo', 'setfacl', '-m', `u:${process.geteuid?.()}:rwx`, lockDir]);
		return `The node's user must be able to create and read the lock files. To admit it, run \`${admit}\`.`;
	}
	return 'lock_dir must be the TMPDIR of the sealing process, and this user needs access to it. For a service, repeat `poster-node service --install`.';
}

async function prepare(path: string, folder: string): Promise<void> {
	// In a sticky directory such as /tmp, fs.protected_regular refuses O_CREAT on another user's file, whatever its mode.
	const mayCreate = ((await stat(folder)).mode & STICKY) === 0;
	try {
		await using file = await open(
			path,
			constants.O_RDONLY | constants.O_NOFOLLOW | (mayCreate ? constants.O_CREAT : 0),
		);
		const { uid, size } = await file.stat();
		if (uid === process.getuid?.() && size === 0) await file.chmod(SHARED_MODE);
	} catch (error) {
		// The worker uses the file as soon as Lotus has created it.
		if (!hasCode(error, 'ENOENT')) throw error;
	}
}

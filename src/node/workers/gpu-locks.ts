/** Checks bellperson's lock files in `lock_dir`, through which a GPU slot and a sealing process share a GPU. */
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { PosterError } from '../../domain/errors.ts';
import type { Config } from '../config/config.ts';

const LOCKS = ['bellman.priority.lock', 'bellman.gpu.lock'];

/**
 * Rejects with `config-locks` if a lock file cannot be opened, since every proof would then fail. File modes are not
 * enough to tell: the kernel may refuse O_CREAT on another user's file in a shared directory.
 */
export async function checkGpuLocks({ prover }: Pick<Config, 'prover'>): Promise<void> {
	for (const { kind, lockDir } of prover?.slots ?? []) {
		if (kind !== 'gpu' || lockDir === undefined) continue;
		for (const name of LOCKS) await openOnce(join(lockDir, name), lockDir);
	}
}

async function openOnce(path: string, folder: string): Promise<void> {
	try {
		await (await open(path, 'a')).close();
	} catch (error) {
		throw new PosterError('config-locks', `[prover] lock_dir: ${path} cannot be written`, {
			cause: error,
			advice: `Both this node and the sealing process need write access. A systemd unit needs ReadWritePaths=${folder}`,
			meta: { option: '[prover] lock_dir', path },
		});
	}
}

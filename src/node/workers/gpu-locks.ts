/** The files by which a sealing process and the proofs of a GPU slot take turns: the proving library creates them in `lock_dir`. */
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { PosterError } from '../../domain/errors.ts';
import type { Config } from '../config/config.ts';

const LOCKS = ['bellman.priority.lock', 'bellman.gpu.lock'];

/**
 * Rejects `config-locks` when one cannot be opened as the library does: each proof would fail at it. Looking at modes would not
 * tell, where the kernel refuses to create what another user has in a shared folder.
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
			advice: `The users of this node and of the sealing process both have to write it; a systemd unit needs ReadWritePaths=${folder}`,
			meta: { option: '[prover] lock_dir', path },
		});
	}
}

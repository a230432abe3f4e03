/** Finds the process for whose file lock a GPU worker waits (proc_locks(5)). */
import { readFileSync } from 'node:fs';
import { PosterError } from '../../../domain/errors.ts';
import { GPU_LOCKED } from '../../../ports/prover.ts';

/**
 * Undefined if the worker does not wait, or without Linux's /proc. /proc/locks lists a waiter under the same number as
 * the lock's holder. Here, process 200 waits for process 100:
 *
 *     3: FLOCK  ADVISORY  WRITE 100 …
 *     3: -> FLOCK  ADVISORY  WRITE 200 …
 */
export function lockWaitOf(pid: number | undefined): PosterError | undefined {
	const locks = read('/proc/locks');
	const number = new RegExp(`^(\\d+): +-> FLOCK +\\w+ +\\w+ +${pid} `, 'm').exec(locks)?.[1];
	if (number === undefined) return undefined;
	const holder = new RegExp(`^${number}: FLOCK +\\w+ +\\w+ +(\\d+) `, 'm').exec(locks)?.[1];
	const program = read(`/proc/${holder}/comm`).trim() || 'another program';
	return new PosterError(
		'prover-failed',
		`waiting for the GPU lock in lock_dir, which ${program} (pid ${holder}) holds`,
		{
			advice: 'Let that program finish its proof, or restart it if it hangs. The node keeps trying.',
			meta: { code: GPU_LOCKED },
		},
	);
}

function read(path: string): string {
	try {
		return readFileSync(path, 'utf8');
	} catch {
		return '';
	}
}

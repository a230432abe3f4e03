/** Classifies the texts of the vanilla worker, which has no codes for these causes. */
import type { StorageProblem } from '../../../ports/vanilla.ts';

/** EACCES and EPERM, in the words of the operating system. */
export function isDenied(text: string): boolean {
	return /Permission denied|Operation not permitted/.test(text);
}

export function withCause(problem: StorageProblem): StorageProblem {
	if (isDenied(problem.reason)) return { ...problem, cause: 'denied' };
	return problem.reason.startsWith('a scan takes more than') ? { ...problem, cause: 'listing' } : problem;
}

/** Classifies the texts of the vanilla worker, which has no codes for these causes. */
import type { StorageProblem } from '../../../ports/vanilla.ts';

/** EACCES and EPERM, in the words of the operating system. */
export function isDenied(text: string): boolean {
	return /Permission denied|Operation not permitted/.test(text);
}

/** EIO. On a network mount it can mean a bad file or a timeout, so the worker reports the sector as `unavailable`. */
export function isIoError(text: string): boolean {
	return text.includes('(os error 5)');
}

/** The worker still waits for a call, and does not use the path normally until that returns. */
export function isHung({ reason }: StorageProblem): boolean {
	return /(is not responding|: timed out)$/.test(reason);
}

export function withCause(problem: StorageProblem): StorageProblem {
	if (isDenied(problem.reason)) return { ...problem, cause: 'denied' };
	return problem.reason.startsWith('a scan takes more than') ? { ...problem, cause: 'listing' } : problem;
}

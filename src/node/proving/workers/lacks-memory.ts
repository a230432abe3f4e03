/** Recognises a worker that failed for lack of memory. */
import { isPosterError } from '../../../domain/errors.ts';

/** The kernel's OOM killer sends SIGKILL, and Rust aborts when an allocation fails. */
const MEMORY_SIGNALS: ReadonlySet<unknown> = new Set(['SIGKILL', 'SIGABRT']);
const MEMORY_TEXT = /allocate (\d+ bytes of )?memory|memory allocation|ENOMEM|threads cannot be started/i;

export function lacksMemory(error: unknown): boolean {
	if (!(error instanceof Error)) return false;
	const signal = isPosterError(error) ? error.meta['signal'] : 'signal' in error && error.signal;
	return MEMORY_TEXT.test(error.message) || MEMORY_SIGNALS.has(signal) || lacksMemory(error.cause);
}

/** Hedged requests: runs several attempts and aborts the rest when one succeeds. */
import { PosterError } from '../../../domain/errors.ts';
import type { Clock } from '../../../ports/clock.ts';

export interface Attempt<T> {
	readonly go: (signal: AbortSignal) => Promise<T>;
	/** The next attempt starts if this one has not finished by then. */
	readonly patienceMs: number;
}

/**
 * Starts `width` attempts, and one more whenever one fails or is slow. Rejects with the last failure or the signal's
 * reason.
 */
export async function firstGood<T>(
	clock: Clock,
	attempts: readonly Attempt<T>[],
	width: number,
	signal: AbortSignal,
): Promise<T> {
	signal.throwIfAborted();
	const done = new AbortController();
	const until = AbortSignal.any([signal, done.signal]);
	const abortOthers = (): void =>
		done.abort(
			new PosterError('winning-given-up', 'another attempt finished first', { advice: 'No action is needed.' }),
		);
	const result = Promise.withResolvers<T>();
	const abort = (): void => result.reject(signal.reason);
	signal.addEventListener('abort', abort, { once: true });
	const waiting = [...attempts];
	let running = 0;
	const startNext = (): void => {
		const attempt = waiting.shift();
		if (attempt === undefined || until.aborted) return;
		running++;
		let replaced = false;
		const replaceOnce = (): void => {
			if (!replaced) startNext();
			replaced = true;
		};
		const cancelPatience = clock.after(attempt.patienceMs, replaceOnce);
		until.addEventListener('abort', cancelPatience, { once: true });
		const onSuccess = (value: T): void => {
			result.resolve(value);
			// Abort now, so that a simultaneous failure does not start another attempt.
			abortOthers();
		};
		attempt.go(until).then(onSuccess, (error: unknown) => {
			cancelPatience();
			running--;
			replaceOnce();
			if (running === 0) result.reject(error);
		});
	};
	for (let i = 0; i < width; i++) startNext();
	if (running === 0) result.reject(new PosterError('winning-nobody', 'no peer is available', { advice: NOBODY }));
	try {
		return await result.promise;
	} finally {
		signal.removeEventListener('abort', abort);
		// Node retains a composite signal and its listeners until it aborts.
		abortOthers();
	}
}

const NOBODY = 'Check with `poster-node status` that the peers are connected, and that they have a [winning] section.';

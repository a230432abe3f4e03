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
	const end = (): void =>
		done.abort(
			new PosterError('winning-given-up', 'another attempt finished first', { advice: 'No action is needed.' }),
		);
	const result = Promise.withResolvers<T>();
	const abort = (): void => result.reject(signal.reason);
	signal.addEventListener('abort', abort, { once: true });
	const left = [...attempts];
	let running = 0;
	const next = (): void => {
		const attempt = left.shift();
		if (attempt === undefined || until.aborted) return;
		running++;
		let replaced = false;
		const replace = (): void => {
			if (!replaced) next();
			replaced = true;
		};
		const cancelPatience = clock.after(attempt.patienceMs, replace);
		until.addEventListener('abort', cancelPatience, { once: true });
		const good = (value: T): void => {
			result.resolve(value);
			// Abort now, so that a simultaneous failure does not start another attempt.
			end();
		};
		attempt.go(until).then(good, (error: unknown) => {
			cancelPatience();
			running--;
			replace();
			if (running === 0) result.reject(error);
		});
	};
	for (let i = 0; i < width; i++) next();
	if (running === 0) result.reject(new PosterError('winning-nobody', 'no peer is available', { advice: NOBODY }));
	try {
		return await result.promise;
	} finally {
		signal.removeEventListener('abort', abort);
		// Node retains a composite signal and its listeners until it aborts.
		end();
	}
}

const NOBODY = 'Check with `poster-node status` that the peers are connected, and that they have a [winning] section.';

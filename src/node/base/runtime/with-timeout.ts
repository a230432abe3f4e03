import { PosterError } from '../../../domain/errors.ts';
import type { Clock } from '../../../ports/clock.ts';

/** Runs `work` with a signal that also aborts, with `code`, when the time is up. */
export async function withTimeout<T>(
	clock: Clock,
	{ signal, timeoutMs }: { readonly signal: AbortSignal; readonly timeoutMs: number },
	work: (signal: AbortSignal) => Promise<T>,
	code = 'rehearsal-timeout',
): Promise<T> {
	const late = new AbortController();
	const giveUp = (): void =>
		late.abort(new PosterError(code, 'there was no answer in time', { advice: 'Check the load of the machine.' }));
	const cancel = clock.after(timeoutMs, giveUp);
	try {
		return await work(AbortSignal.any([signal, late.signal]));
	} finally {
		cancel();
	}
}

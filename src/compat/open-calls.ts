/** The calls whose answers an adapter still has to deliver. */
import { limits } from '../domain/limits.ts';
import type { Clock } from '../ports/clock.ts';

export class OpenCalls {
	readonly #calls = new Set<Promise<unknown>>();

	add(call: Promise<unknown>): void {
		const remove = (): void => void this.#calls.delete(call);
		this.#calls.add(call);
		call.then(remove, remove);
	}

	/** Waits for the calls, at most for `limits.compatCloseMs`. */
	async finish(clock: Clock): Promise<void> {
		const late = Promise.withResolvers<void>();
		const cancel = clock.after(limits.compatCloseMs, late.resolve);
		await Promise.race([Promise.allSettled(this.#calls), late.promise]);
		cancel();
	}
}

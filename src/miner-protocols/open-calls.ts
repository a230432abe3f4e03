/** The calls whose answers an adapter still has to deliver. */
import type { Clock } from '../ports/clock.ts';

/** A closing listener or worker has this long to deliver its last answers. */
export const ADAPTER_CLOSE_MS = 3_000;

export class OpenCalls {
	readonly #calls = new Set<Promise<unknown>>();

	add(call: Promise<unknown>): void {
		const remove = (): void => void this.#calls.delete(call);
		this.#calls.add(call);
		call.then(remove, remove);
	}

	/** Waits for the calls, at most for `ADAPTER_CLOSE_MS`. */
	async finish(clock: Clock): Promise<void> {
		const late = Promise.withResolvers<void>();
		const cancel = clock.after(ADAPTER_CLOSE_MS, late.resolve);
		await Promise.race([Promise.allSettled(this.#calls), late.promise]);
		cancel();
	}
}

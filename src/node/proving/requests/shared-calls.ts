/** Runs one task per key for any number of callers, and aborts it when the last caller leaves. */
import { raceSignal } from 'race-signal';

interface Call<T> {
	readonly result: Promise<T>;
	readonly abort: AbortController;
	callers: number;
}

export class SharedCalls<T> {
	readonly #calls = new Map<string, Call<T>>();

	async join(key: string, task: (signal: AbortSignal) => Promise<T>, signal: AbortSignal): Promise<T> {
		signal.throwIfAborted();
		const abort = new AbortController();
		const call = this.#calls.getOrInsertComputed(key, () => ({ result: task(abort.signal), abort, callers: 0 }));
		call.callers++;
		try {
			return await raceSignal(call.result, signal);
		} finally {
			if (--call.callers === 0) {
				this.#calls.delete(key);
				call.abort.abort(signal.reason);
			}
		}
	}
}

import pMap from 'p-map';

/** A first-in, first-out counting semaphore with abortable waits. */
export class Semaphore {
	#free: number;
	readonly #waiting: (() => void)[] = [];

	constructor(count: number) {
		this.#free = count;
	}

	/** The number of waiting callers. */
	get queued(): number {
		return this.#waiting.length;
	}

	/** Resolves with a release function, or rejects with the signal's reason. */
	async acquire(signal: AbortSignal): Promise<() => void> {
		signal.throwIfAborted();
		if (this.#free > 0) this.#free--;
		else await this.#wait(signal);
		return () => {
			const next = this.#waiting.shift();
			if (next === undefined) this.#free++;
			else next();
		};
	}

	#wait(signal: AbortSignal): Promise<void> {
		return new Promise((resolve, reject) => {
			const turn = (): void => {
				signal.removeEventListener('abort', abort);
				resolve();
			};
			const abort = (): void => {
				this.#waiting.splice(this.#waiting.indexOf(turn), 1);
				reject(signal.reason);
			};
			signal.addEventListener('abort', abort, { once: true });
			this.#waiting.push(turn);
		});
	}
}

/** Runs at most `atOnce` calls at a time, and keeps the order of `items`. */
export function mapAtOnce<T, R>(items: readonly T[], atOnce: number, run: (item: T) => Promise<R>): Promise<R[]> {
	return pMap(items, (item) => run(item), { concurrency: atOnce });
}

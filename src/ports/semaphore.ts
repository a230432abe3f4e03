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

/** As `Promise.all` over `items.map(run)`, with at most `count` calls running. No call starts after a failure. */
export async function mapAtMost<Item, Result>(
	count: number,
	items: readonly Item[],
	run: (item: Item) => Promise<Result>,
): Promise<Result[]> {
	const results: Result[] = [];
	// The workers share one generator, which ends for all of them when one throws.
	const queue = (function* () {
		yield* items.entries();
	})();
	const work = async (): Promise<void> => {
		for (const [index, item] of queue) results[index] = await run(item);
	};
	await Promise.all(Array.from({ length: count }, work));
	return results;
}

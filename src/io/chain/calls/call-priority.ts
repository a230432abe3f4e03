/** Lets proving use the full node before monitoring does. */
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import { Semaphore } from '../../../ports/semaphore.ts';

/** Concurrent calls of monitoring, and how long each waits for the calls of proving to end. */
export const MONITORING_CALLS = 4;
export const MONITORING_YIELD_MS = 5_000;
const NEVER = new AbortController().signal;

export class CallPriority {
	readonly #clock: Clock;
	readonly #permits = new Semaphore(MONITORING_CALLS);
	/** Proving calls that are running, or waiting for a rate limit. */
	#proving = 0;
	/** Starts each monitoring call that has a permit and is waiting. */
	readonly #waiting = new Set<() => void>();

	constructor(clock: Clock) {
		this.#clock = clock;
	}

	async proving<T>(call: () => Promise<T>): Promise<T> {
		this.#proving++;
		try {
			return await call();
		} finally {
			// The answer often leads straight to the next proving call.
			if (--this.#proving === 0) void this.#clock.nextTurn().then(() => this.#resume());
		}
	}

	/** Waits until no proving call runs. The wait is limited, because one hung method must not stop all monitoring. */
	async monitoring<T>(call: () => Promise<T>): Promise<T> {
		if (this.#permits.queued >= limits.chainCallQueue) {
			throw new PosterError('chain-timeout', `${this.#permits.queued} monitoring calls are waiting for the full node`, {
				advice: 'The full node cannot keep up. Check its load, or give this node a dedicated one.',
			});
		}
		const release = await this.#permits.acquire(NEVER);
		try {
			if (this.#proving > 0) await this.#yield();
			return await call();
		} finally {
			release();
		}
	}

	async #yield(): Promise<void> {
		const { promise, resolve } = Promise.withResolvers<void>();
		const cancel = this.#clock.after(MONITORING_YIELD_MS, resolve);
		this.#waiting.add(resolve);
		await promise;
		this.#waiting.delete(resolve);
		cancel();
	}

	#resume(): void {
		if (this.#proving === 0) for (const start of this.#waiting) start();
	}
}

/**
 * Shuts a node down once, for the first reason given. During startup the next `check` throws instead, and the caller
 * closes everything. That way a resource that is still opening is not leaked.
 */
import type { Log } from '../../../ports/log.ts';

export class Shutdown {
	readonly #log: Log;
	readonly #close: () => Promise<void>;
	readonly #requested = new AbortController();
	readonly #ended = Promise.withResolvers<void>();
	#isGraceful = false;
	#running = false;

	constructor(log: Log, close: () => Promise<void>) {
		this.#log = log;
		this.#close = close;
	}

	/** Resolves after a graceful shutdown. Rejects after a fatal error. */
	get ended(): Promise<void> {
		return this.#ended.promise;
	}

	/** Shuts down gracefully. Idempotent. An interrupted startup throws `reason`. */
	stop(reason: unknown): void {
		if (this.#requested.signal.aborted) return;
		this.#isGraceful = true;
		this.#begin(reason);
	}

	/** Shuts down because of a fatal error. */
	fail(error: unknown): void {
		if (this.#requested.signal.aborted) return;
		this.#log.error({ error }, 'the node stops because of an error');
		this.#begin(error ?? new Error('unknown failure'));
	}

	/** Call between startup steps. Throws if a shutdown was requested. */
	check(): void {
		this.#requested.signal.throwIfAborted();
	}

	/** Marks the end of startup. Throws like `check`. */
	running(): void {
		this.check();
		this.#running = true;
	}

	#begin(reason: unknown): void {
		this.#requested.abort(reason);
		if (!this.#running) return;
		const { resolve, reject } = this.#ended;
		this.#close().then(() => (this.#isGraceful ? resolve() : reject(reason)), reject);
	}
}

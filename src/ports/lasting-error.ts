/**
 * Logs the failures of a step that is retried until it works. During an outage such a step fails the same way every few
 * seconds, and a line for each attempt would bury the rest of the log. So we log when the error begins, when it gets a
 * new cause, and when it ends.
 *
 * Example: the full node stops, and the reads of 40 miners fail for an hour. The log gets one warning. Once all 40 can
 * be read again, it gets the same sentence after "resolved:".
 */
import { setBounded } from '../domain/collections/bounded-map.ts';
import type { Log } from './log.ts';

/** Bounds the memory. If a forgotten cause occurs again, it only costs a repeated warning. */
const CAUSES_KEPT = 256;

export class LastingError {
	readonly #log: Log;
	readonly #message: string;
	/** Each cause that was logged, with the subjects that have met it and have not succeeded since. */
	readonly #causes = new Map<string, Set<unknown>>();

	constructor(log: Log, message: string) {
		this.#log = log;
		this.#message = message;
	}

	/** A step that runs separately for several subjects, such as miners, names the one that has failed. */
	failed(error: unknown, facts: object, subject?: unknown): void {
		const cause = error instanceof Error ? error.message : String(error);
		const subjects = this.#causes.get(cause) ?? new Set();
		this.#log[subjects.size === 0 ? 'warn' : 'debug']({ ...facts, error }, this.#message);
		setBounded(this.#causes, cause, subjects.add(subject), CAUSES_KEPT);
	}

	/** Call this after every attempt that works. */
	succeeded(subject?: unknown): void {
		let ended: string | undefined;
		for (const [cause, subjects] of this.#causes) {
			subjects.delete(subject);
			if (subjects.size > 0) continue;
			this.#causes.delete(cause);
			ended = cause;
		}
		if (ended !== undefined) this.#log.info({ reason: ended }, `resolved: ${this.#message}`);
	}
}

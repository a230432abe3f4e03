/** A rate limit per key over a sliding window of one epoch. It needs no chain access. */
import type { Clock } from '../../../ports/clock.ts';

export class EpochBudget {
	readonly #clock: Clock;
	readonly #most: number;
	readonly #epochMs: () => number;
	/** Times of the requests within the window, oldest first. */
	readonly #done = new Map<string, number[]>();

	/** At most `most` times for each name within `epochMs()`. */
	constructor(clock: Clock, most: number, epochMs: () => number) {
		this.#clock = clock;
		this.#most = most;
		this.#epochMs = epochMs;
	}

	/** Counts one request. Returns false if the limit is reached. */
	take(name: string): boolean {
		const now = this.#clock.now();
		const since = now - this.#epochMs();
		for (const [known, times] of this.#done) {
			const recent = times.filter((at) => at > since);
			if (recent.length === 0) this.#done.delete(known);
			else this.#done.set(known, recent);
		}
		const times = this.#done.get(name) ?? [];
		if (times.length >= this.#most) return false;
		this.#done.set(name, [...times, now]);
		return true;
	}
}

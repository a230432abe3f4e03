/** A token bucket on the injected clock. The `limiter` package reads the system clock, which tests cannot control. */
import type { Clock } from '../../../ports/clock.ts';

export interface Rate {
	readonly perSecond: number;
	/** The capacity. A new bucket is full. */
	readonly burst: number;
}

export class TokenBucket {
	readonly #clock: Clock;
	readonly #rate: Rate;
	#tokens: number;
	#at: number;

	constructor(clock: Clock, rate: Rate) {
		this.#clock = clock;
		this.#rate = rate;
		this.#tokens = rate.burst;
		this.#at = clock.now();
	}

	/** Takes `cost` tokens, or takes none and returns false. */
	take(cost: number): boolean {
		if (!this.has(cost)) return false;
		this.#tokens -= cost;
		return true;
	}

	/** Whole milliseconds, at least 1, until `cost` tokens are available. `cost` must not exceed the burst. */
	msUntil(cost: number): number {
		return this.has(cost) ? 1 : Math.ceil(((cost - this.#tokens) * 1000) / this.#rate.perSecond);
	}

	has(cost: number): boolean {
		const now = this.#clock.now();
		const { perSecond, burst } = this.#rate;
		this.#tokens = Math.min(burst, this.#tokens + ((now - this.#at) * perSecond) / 1000);
		this.#at = now;
		return cost <= this.#tokens;
	}
}

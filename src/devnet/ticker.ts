/** Mines a tipset every epoch. The ticker does not catch up after a slow epoch. */
import type { Clock } from '../ports/clock.ts';
import type { Log } from '../ports/log.ts';

export interface TickerPorts {
	readonly clock: Clock;
	readonly log: Log;
	/** Mines one tipset after `nulls` null rounds. */
	readonly mine: (nulls: number) => Promise<unknown>;
}

export class Ticker {
	readonly #ports: TickerPorts;
	readonly #epochMs: number;
	#cancel: (() => void) | undefined;
	/** Changes on pause and resume, so that a tick in progress does not schedule another after a pause. */
	#run = 0;
	#nullRoundsAhead = 0;
	#nullRoundsPassed = 0;
	#ticking: Promise<void> = Promise.resolve();

	constructor(ports: TickerPorts, epochMs: number) {
		this.#ports = ports;
		this.#epochMs = epochMs;
	}

	resume(): void {
		if (this.#cancel === undefined) this.#schedule(this.#ports.clock.now() + this.#epochMs, ++this.#run);
	}

	/** Resolves when any tick in progress has finished. */
	pause(): Promise<void> {
		this.#cancel?.();
		this.#cancel = undefined;
		this.#run++;
		return this.#ticking;
	}

	/** Makes the next `count` epochs null rounds. */
	skip(count: number): void {
		this.#nullRoundsAhead += count;
	}

	#schedule(at: number, run: number): void {
		const delayMs = Math.max(0, at - this.#ports.clock.now());
		this.#cancel = this.#ports.clock.after(delayMs, () => {
			this.#ticking = this.#tick();
			void this.#ticking.then(() => {
				if (run !== this.#run) return;
				const now = this.#ports.clock.now();
				const next = at + this.#epochMs;
				this.#schedule(Math.max(next, now), run);
			});
		});
	}

	async #tick(): Promise<void> {
		if (this.#nullRoundsAhead > 0) {
			this.#nullRoundsAhead--;
			this.#nullRoundsPassed++;
			return;
		}
		const nulls = this.#nullRoundsPassed;
		this.#nullRoundsPassed = 0;
		try {
			await this.#ports.mine(nulls);
		} catch (error) {
			this.#ports.log.error({ error }, 'failed to mine a tipset');
		}
	}
}

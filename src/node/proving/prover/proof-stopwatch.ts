/** Times a proof for the estimates. Excludes pauses, and restarts when the job loses its worker. */
import type { Clock } from '../../../ports/clock.ts';
import type { ProofPhase } from '../../../ports/prover.ts';

/** Total time that a slot has been paused for WinningPoSt. */
export type PausedMs = (slot: string) => number;

export class ProofStopwatch {
	readonly #clock: Clock;
	readonly #soFarMs: () => number;
	#startedMs: number;
	#pausedMs: number;
	#waits = false;

	/** Starts now. */
	constructor(clock: Clock, slot: string, pausedMs: PausedMs = () => 0) {
		this.#clock = clock;
		this.#soFarMs = () => pausedMs(slot);
		this.#startedMs = clock.now();
		this.#pausedMs = this.#soFarMs();
	}

	onPhase({ state }: ProofPhase): void {
		if (this.#waits) {
			this.#startedMs = this.#clock.now();
			this.#pausedMs = this.#soFarMs();
		}
		this.#waits = state === 'waits';
	}

	/** Time paused since the start. */
	get pausedMs(): number {
		return this.#soFarMs() - this.#pausedMs;
	}

	/** Milliseconds of work. */
	get ms(): number {
		return this.#clock.now() - this.#startedMs - this.pausedMs;
	}
}

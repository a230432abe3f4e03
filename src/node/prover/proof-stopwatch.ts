/**
 * What a proof took, for the estimates that learn from it: without what its slot was made to stand still, and, where it
 * lost its worker or waited for one, without all that came before its phases began anew.
 */
import type { Clock } from '../../ports/clock.ts';
import type { ProofPhase } from '../../ports/prover.ts';

/** For how many milliseconds a slot was made to stand still for blocks so far. */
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

	heard({ state }: ProofPhase): void {
		if (this.#waits) {
			this.#startedMs = this.#clock.now();
			this.#pausedMs = this.#soFarMs();
		}
		this.#waits = state === 'waits';
	}

	/** Milliseconds that the slot stood still meanwhile: no proof's fault, and no part of its time. */
	get pausedMs(): number {
		return this.#soFarMs() - this.#pausedMs;
	}

	/** Milliseconds of work. */
	get ms(): number {
		return this.#clock.now() - this.#startedMs - this.pausedMs;
	}
}

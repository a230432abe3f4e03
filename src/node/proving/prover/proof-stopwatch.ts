/** Times a proof for the estimates. Excludes pauses, and restarts when the job loses its worker. */
import type { Clock } from '../../../ports/clock.ts';
import type { ProofPhase } from '../../../ports/prover.ts';

/** Total time that a slot has been paused for WinningPoSt. */
export type PausedMs = (slot: string) => number;

export class ProofStopwatch {
	readonly #clock: Clock;
	readonly #totalPausedMs: () => number;
	#startedMs: number;
	#pausedAtStartMs: number;
	#isWaitingForWorker = false;

	/** Starts now. */
	constructor(clock: Clock, slot: string, pausedMs: PausedMs = () => 0) {
		this.#clock = clock;
		this.#totalPausedMs = () => pausedMs(slot);
		this.#startedMs = clock.now();
		this.#pausedAtStartMs = this.#totalPausedMs();
	}

	onPhase({ state }: ProofPhase): void {
		if (this.#isWaitingForWorker) {
			this.#startedMs = this.#clock.now();
			this.#pausedAtStartMs = this.#totalPausedMs();
		}
		this.#isWaitingForWorker = state === 'waits';
	}

	/** Time paused since the start. */
	get pausedMs(): number {
		return this.#totalPausedMs() - this.#pausedAtStartMs;
	}

	/** Milliseconds of work. */
	get ms(): number {
		return this.#clock.now() - this.#startedMs - this.pausedMs;
	}
}

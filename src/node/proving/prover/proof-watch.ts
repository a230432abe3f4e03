/** Follows one running proof, and applies the time limits that the supervisor sets for it. */
import type { Clock } from '../../../ports/clock.ts';
import type { ProofPhase } from '../../../ports/prover.ts';
import { PhaseWatch, type PhaseWatchOptions } from './phase-watch.ts';
import { type PausedMs, ProofStopwatch } from './proof-stopwatch.ts';
import { TIMEOUTS } from './timeouts.ts';

/** A phase's pace predicts its end once this much of it is done. */
const PACE_PERMILLE = 100;

export class ProofWatch implements Disposable {
	readonly stopwatch: ProofStopwatch;
	/**
	 * The supervisor calls this when the proof is cancelled. It is set from `watchPace` until `tooSlow` has been called.
	 */
	checkPace: (() => void) | undefined;
	readonly #clock: Clock;
	#phases: PhaseWatch | undefined;
	#cancelPace: (() => void) | undefined;
	/**
	 * Times on the stopwatch: the start of the current phase, the worker's last report, and the phase's predicted end.
	 */
	#phaseStartMs = 0;
	#reportedMs = 0;
	#predictedMs = 0;
	/** The job has lost its worker through no fault of its own, and waits for the next. */
	#isWaiting = false;

	constructor(clock: Clock, slot: string, pausedMs: PausedMs) {
		this.#clock = clock;
		this.stopwatch = new ProofStopwatch(clock, slot, pausedMs);
	}

	/** How long the worker has reported nothing. */
	get silentMs(): number {
		return this.#isWaiting ? 0 : this.stopwatch.ms - this.#reportedMs;
	}

	onPhase(phase: ProofPhase): void {
		this.stopwatch.onPhase(phase);
		this.#phases?.onPhase(phase);
		const { state, permille = 0 } = phase;
		const { ms } = this.stopwatch;
		this.#reportedMs = ms;
		this.#isWaiting = state === 'waits';
		if (state === 'start') this.#phaseStartMs = ms;
		const phaseMs = ms - this.#phaseStartMs;
		this.#predictedMs = permille >= PACE_PERMILLE ? this.#phaseStartMs + (phaseMs * 1000) / permille : ms;
	}

	watchForHang(options: Omit<PhaseWatchOptions, 'pausedMs'>): void {
		this.#phases = new PhaseWatch(this.#clock, { ...options, pausedMs: () => this.stopwatch.pausedMs });
	}

	/**
	 * Calls `tooSlow` once if the proof will take over `limitMs`. A short stall at the start would predict a very long
	 * proof, so the prediction counts only after the usual time has passed.
	 */
	watchPace(usualMs: number, limitMs: number, tooSlow: (endMs: number) => void): void {
		const check = (leastMs = usualMs): void => {
			const { ms } = this.stopwatch;
			const endMs = Math.max(ms, this.#predictedMs);
			this.#cancelPace?.();
			if (this.#isWaiting || ms < TIMEOUTS.paceCheckMs || ms <= leastMs || endMs <= limitMs) {
				this.#cancelPace = this.#clock.after(TIMEOUTS.paceCheckMs, () => check());
				return;
			}
			this.checkPace = undefined;
			tooSlow(endMs);
		};
		this.checkPace = () => check(Math.min(usualMs, TIMEOUTS.paceLeastMs));
		check();
	}

	[Symbol.dispose](): void {
		this.#phases?.end();
		this.#cancelPace?.();
	}
}

/**
 * Follows one running proof for its slot's supervisor. A proof can be late in two ways: it stops reporting progress
 * (`watchForHang`), or it advances too slowly (`watchPace`).
 *
 * Example of the pace: a phase began at minute 2, and is 25% done at minute 6. So it will end at minute 18, and the
 * proof cannot end sooner.
 */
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
	 * Judges the pace now instead of at the next timer. The supervisor calls it when the proof is cancelled. It is set
	 * from `watchPace` until `tooSlow` has been called.
	 */
	checkPace: (() => void) | undefined;
	readonly #clock: Clock;
	#hangWatch: PhaseWatch | undefined;
	#cancelPace: (() => void) | undefined;
	/**
	 * Times on the stopwatch: the start of the current phase, the worker's last report, and the phase's predicted end.
	 */
	#phaseStartMs = 0;
	#reportedMs = 0;
	#phaseEndMs = 0;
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
		this.#hangWatch?.onPhase(phase);
		const { state, permille = 0 } = phase;
		const { ms } = this.stopwatch;
		this.#reportedMs = ms;
		this.#isWaiting = state === 'waits';
		if (state === 'start') this.#phaseStartMs = ms;
		const phaseMs = ms - this.#phaseStartMs;
		this.#phaseEndMs = permille >= PACE_PERMILLE ? this.#phaseStartMs + (phaseMs * 1000) / permille : ms;
	}

	watchForHang(options: Omit<PhaseWatchOptions, 'pausedMs'>): void {
		this.#hangWatch = new PhaseWatch(this.#clock, { ...options, pausedMs: () => this.stopwatch.pausedMs });
	}

	/**
	 * Calls `tooSlow` once if the proof will take over `limitMs`. A short stall at the start would predict a very long
	 * proof, so the prediction counts only after the usual time has passed.
	 */
	watchPace(usualMs: number, limitMs: number, tooSlow: (endMs: number) => void): void {
		const check = (leastMs = usualMs): void => {
			const { ms } = this.stopwatch;
			const endMs = Math.max(ms, this.#phaseEndMs);
			this.#cancelPace?.();
			const isTooEarlyToJudge = this.#isWaiting || ms < TIMEOUTS.paceCheckMs || ms <= leastMs;
			if (isTooEarlyToJudge || endMs <= limitMs) {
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
		this.#hangWatch?.end();
		this.#cancelPace?.();
	}
}

/**
 * Detects a hung proof: a phase that reports no progress for twice its usual p95 in this slot.
 *
 * There is no timeout without earlier timings, or after a fallback to the stock engine. Short phases vary widely on a
 * busy machine, so they time out before `TIMEOUTS.hungLeastMs` only if the worker was idle for the second half of the
 * wait.
 *
 * Example: a phase usually takes 3 minutes. Each report of the worker restarts the timer, and `hung` is called after 6
 * minutes without one. If the same job has hung once before, that becomes 12 minutes.
 */
import type { Clock } from '../../../ports/clock.ts';
import type { ProofEngine, ProofPhase } from '../../../ports/prover.ts';
import { isReading, type Spread } from './proof-times.ts';
import { hungAfterMs, TIMEOUTS } from './timeouts.ts';

export interface PhaseWatchOptions {
	/** Usual phase durations for an engine in this slot. */
	readonly known: (engine: ProofEngine | undefined) => Readonly<Record<string, Spread>>;
	/** The usual duration to assume until the first report. For a prover that reports no phases, that is the whole proof. */
	readonly wholeMs?: number | null;
	/** The same for a phase that `known` lacks, and between two phases. */
	readonly otherPhaseMs?: number | undefined;
	/** Earlier hangs of this job. Each doubles the timeout, because the machine may only be slow. */
	readonly attempts: number;
	/** As `ProverSlot.activity`. @default not known */
	readonly activity?: () => string | undefined;
	/** Total time paused so far, which extends the timeout. @default 0 */
	readonly pausedMs?: () => number;
	readonly hung: (phase: string) => void;
}

export class PhaseWatch {
	readonly #clock: Clock;
	readonly #options: PhaseWatchOptions;
	readonly #startedPhases = new Set<string>();
	/** Usual duration of the current phase. */
	#usualMs: number | undefined;
	#cancel: () => void = () => undefined;

	constructor(clock: Clock, options: PhaseWatchOptions) {
		this.#clock = clock;
		this.#options = options;
		this.#waitForPhase('start', options.wholeMs ?? undefined);
	}

	/** True once the worker has restarted the proof with the stock engine. */
	hasFallenBack = false;

	onPhase({ phase, state, engine }: ProofPhase): void {
		this.#cancel();
		// The job has lost its worker, and will start again from its first phase.
		if (state === 'waits') {
			this.#startedPhases.clear();
			this.hasFallenBack = false;
			return;
		}
		const { known, attempts, otherPhaseMs } = this.#options;
		if (state === 'start') this.#usualMs = known(engine)[phase]?.p95Ms ?? otherPhaseMs;
		// A phase that starts a second time shows that the worker is repeating the proof with another engine.
		if (state === 'start' && engine !== undefined && this.#startedPhases.has(phase)) this.hasFallenBack = true;
		this.#startedPhases.add(phase);
		if (this.hasFallenBack) return;
		if (state === 'end') this.#waitForPhase(phase, otherPhaseMs);
		if (state === 'end' || this.#usualMs === undefined) return;
		const timeoutMs = hungAfterMs(this.#usualMs, attempts);
		const hung = (): void => this.#options.hung(phase);
		// While a worker reads, being idle is no sign of a hang: it may be waiting for the disk.
		const needsFullWait = timeoutMs >= TIMEOUTS.hungLeastMs || isReading(phase);
		if (needsFullWait) this.#wait(Math.max(timeoutMs, TIMEOUTS.hungLeastMs), hung);
		else this.#waitWatchingActivity(Math.max(timeoutMs, TIMEOUTS.hungAsleepMs), hung);
	}

	/** No phase is running, so this limits the wait for the next one to start. */
	#waitForPhase(after: string, usualMs: number | undefined): void {
		const { attempts, hung } = this.#options;
		if (usualMs === undefined) return;
		this.#wait(Math.max(hungAfterMs(usualMs, attempts), TIMEOUTS.hungLeastMs), () => hung(after));
	}

	/** Reports a hang after `ms` if the worker was idle for the second half of it, and otherwise after `hungLeastMs`. */
	#waitWatchingActivity(ms: number, hung: () => void): void {
		const { activity = () => undefined } = this.#options;
		this.#wait(ms / 2, () => {
			const before = activity();
			this.#wait(ms / 2, () => {
				const wasIdle = before !== undefined && activity() === before;
				if (wasIdle) hung();
				else this.#wait(TIMEOUTS.hungLeastMs - ms, hung);
			});
		});
	}

	/** Calls `then` after `ms`, not counting the time in which the slot is paused. */
	#wait(ms: number, then: () => void): void {
		const { pausedMs = () => 0 } = this.#options;
		const before = pausedMs();
		this.#cancel = this.#clock.after(ms, () => {
			const paused = pausedMs() - before;
			if (paused > 0) this.#wait(paused, then);
			else then();
		});
	}

	end(): void {
		this.#cancel();
	}
}

/**
 * Notices a proof that hangs: a phase that takes twice the p95 of what it took in this slot before. Only frames of the
 * code that does the work move it; before the first proof nothing is known, and nothing is judged. Nor is it when a phase
 * of our worker begins a second time: then our own prover has failed, and the library makes the same proof. A proof that waits for a
 * worker begins anew, and is judged like a first one from its next phase on.
 *
 * Phases of a few seconds may take many times as long on a busy machine. They hang after twice their p95 only if their
 * program slept for the second half of that time, else after `limits.hedgeLeastMs`.
 */
import { limits } from '../../domain/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import type { ProofEngine, ProofPhase } from '../../ports/prover.ts';
import { isReading, type Spread } from './proof-times.ts';

const HUNG_TIMES = 2;
/** What a timer takes. */
const LONGEST_TIMER_MS = 2 ** 31 - 1;

export interface PhaseWatchOptions {
	/** What the phases of a healthy proof take in this slot, made by this prover if it is known who makes it. */
	readonly known: (engine: ProofEngine | undefined) => Readonly<Record<string, Spread>>;
	/** Attempts at the same work that failed before: each one is given twice the time, since the machine may only be slow. */
	readonly attempts: number;
	/** As `ProverSlot.activity`. @default not known */
	readonly activity?: () => string | undefined;
	/** Milliseconds that the prover was made to stand still so far: they are nobody's fault. @default never */
	readonly pausedMs?: () => number;
	readonly hung: (phase: string) => void;
}

export class PhaseWatch {
	readonly #clock: Clock;
	readonly #options: PhaseWatchOptions;
	readonly #begun = new Set<string>();
	/** Usual duration of the current phase. */
	#usual: Spread | undefined;
	#cancel: () => void = () => undefined;

	constructor(clock: Clock, options: PhaseWatchOptions) {
		this.#clock = clock;
		this.#options = options;
	}

	/** True from the moment on at which the worker begins the proof again: with another prover, of which nothing is known. */
	isAnew = false;

	heard({ phase, state, engine }: ProofPhase): void {
		this.#cancel();
		if (state === 'waits') {
			this.#begun.clear();
			this.isAnew = false;
			return;
		}
		const { known, attempts } = this.#options;
		if (state === 'start') this.#usual = known(engine)[phase];
		const spread = this.#usual;
		if (state === 'start' && engine !== undefined && this.#begun.has(phase)) this.isAnew = true;
		this.#begun.add(phase);
		if (state === 'end' || spread === undefined || this.isAnew) return;
		const factor = HUNG_TIMES * 2 ** Math.min(attempts, limits.failedDoublings);
		const patienceMs = Math.min(factor * spread.p95Ms, LONGEST_TIMER_MS);
		const hung = (): void => this.#options.hung(phase);
		if (patienceMs >= limits.hedgeLeastMs || isReading(phase))
			this.#wait(Math.max(patienceMs, limits.hedgeLeastMs), hung);
		else this.#waitAwake(Math.max(patienceMs, limits.hungLeastMs), hung);
	}

	#waitAwake(ms: number, hung: () => void): void {
		const { activity = () => undefined } = this.#options;
		this.#wait(ms / 2, () => {
			const before = activity();
			this.#wait(ms / 2, () => {
				const slept = before !== undefined && activity() === before;
				if (slept) hung();
				else this.#wait(limits.hedgeLeastMs - ms, hung);
			});
		});
	}

	#wait(ms: number, hung: () => void): void {
		const { pausedMs = () => 0 } = this.#options;
		const before = pausedMs();
		this.#cancel = this.#clock.after(ms, () => {
			const paused = pausedMs() - before;
			if (paused > 0) this.#wait(paused, hung);
			else hung();
		});
	}

	end(): void {
		this.#cancel();
	}
}

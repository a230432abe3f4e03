/**
 * Detects a hung proof: a phase that reports no progress for twice its usual p95 in this slot.
 *
 * There is no timeout without earlier timings, or after a fallback to the stock engine. Short phases vary widely on a
 * busy machine, so they time out before `limits.hedgeLeastMs` only if the worker was idle for the second half of the
 * wait.
 */
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { ProofEngine, ProofPhase } from '../../../ports/prover.ts';
import { isReading, type Spread } from './proof-times.ts';

/** Shortest idle time that counts as a hang. Shorter waits can be normal thread synchronization. */
export const HUNG_LEAST_MS = 1_000;
const HUNG_TIMES = 2;
/** The longest delay that setTimeout accepts. */
const LONGEST_TIMER_MS = 2 ** 31 - 1;

export interface PhaseWatchOptions {
	/** Usual phase durations for an engine in this slot. */
	readonly known: (engine: ProofEngine | undefined) => Readonly<Record<string, Spread>>;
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
	readonly #begun = new Set<string>();
	/** Usual duration of the current phase. */
	#usual: Spread | undefined;
	#cancel: () => void = () => undefined;

	constructor(clock: Clock, options: PhaseWatchOptions) {
		this.#clock = clock;
		this.#options = options;
	}

	/** True once the worker has restarted the proof with the stock engine. */
	hasFallenBack = false;

	onPhase({ phase, state, engine }: ProofPhase): void {
		this.#cancel();
		if (state === 'waits') {
			this.#begun.clear();
			this.hasFallenBack = false;
			return;
		}
		const { known, attempts } = this.#options;
		if (state === 'start') this.#usual = known(engine)[phase];
		const spread = this.#usual;
		if (state === 'start' && engine !== undefined && this.#begun.has(phase)) this.hasFallenBack = true;
		this.#begun.add(phase);
		if (state === 'end' || spread === undefined || this.hasFallenBack) return;
		const factor = HUNG_TIMES * 2 ** Math.min(attempts, limits.failedDoublings);
		const timeoutMs = Math.min(factor * spread.p95Ms, LONGEST_TIMER_MS);
		const hung = (): void => this.#options.hung(phase);
		if (timeoutMs >= limits.hedgeLeastMs || isReading(phase))
			this.#wait(Math.max(timeoutMs, limits.hedgeLeastMs), hung);
		else this.#waitAwake(Math.max(timeoutMs, HUNG_LEAST_MS), hung);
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

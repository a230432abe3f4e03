/** Pauses this machine's WindowPoSt slots during a WinningPoSt. They resume without losing work. */
import type { Clock } from '../../../ports/clock.ts';
import type { ProverSlot } from '../../../ports/prover.ts';

/**
 * Longest pause of WindowPoSt. If a worker was paused through the worker protocol and is never told to resume, it does
 * so by itself after twice this time.
 */
export const WINNING_PAUSE_MS = 30_000;
/** Interval of progress reports for paused slots. The core's shortest hang timeout is 10 s. */
const PAUSED_PROGRESS_MS = 3_000;

type Slot = Pick<ProverSlot, 'name' | 'pause'>;

export class WindowPause {
	readonly #clock: Clock;
	readonly #slots: readonly Slot[];
	readonly #report: (slots: ReadonlySet<string>) => void;
	/** Total length of the finished pauses, by slot. */
	readonly #pausedMs = new Map<string, number>();
	/** The active pause. `join` adds a caller to it, and returns the function with which that caller leaves. */
	#current:
		| { readonly slots: ReadonlySet<string>; readonly sinceMs: number; readonly join: () => () => void }
		| undefined;
	/** The earliest start of the next pause. */
	#earliestMs = Number.NEGATIVE_INFINITY;

	/** `report` is called when a pause starts, every `PAUSED_PROGRESS_MS` during it, and when it ends. */
	constructor(clock: Clock, slots: readonly Slot[], report: (slots: ReadonlySet<string>) => void) {
		this.#clock = clock;
		this.#slots = slots;
		this.#report = report;
	}

	/** Whether a pause is active. */
	get isOn(): boolean {
		return this.#current !== undefined;
	}

	/** Total time that the slot has been paused. */
	pausedMs(slot: string): number {
		const beforeMs = this.#pausedMs.get(slot) ?? 0;
		return this.#current?.slots.has(slot) === true ? beforeMs + this.#clock.now() - this.#current.sinceMs : beforeMs;
	}

	/**
	 * Pauses until every caller has called the returned function, at most for `WINNING_PAUSE_MS`. Each pause is
	 * followed by an equally long time without one, so WindowPoSt always gets half of the time.
	 */
	begin(): () => void {
		const startedMs = this.#clock.now();
		if (this.#current !== undefined) return this.#current.join();
		if (startedMs < this.#earliestMs) return () => undefined;
		const resumes = new Map<string, () => void>();
		for (const slot of this.#slots) {
			const resume = slot.pause?.();
			if (resume !== undefined) resumes.set(slot.name, resume);
		}
		const slots = new Set(resumes.keys());
		const callers = new Set<() => void>();
		const join = (): (() => void) => {
			const release = (): void => {
				if (callers.delete(release) && callers.size === 0) end();
			};
			callers.add(release);
			return release;
		};
		this.#current = { slots, sinceMs: startedMs, join };
		let isOver = false;
		const end = (): void => {
			if (isOver) return;
			isOver = true;
			cancelTimeout();
			cancelTick();
			for (const [slot, resume] of resumes) {
				resume();
				this.#pausedMs.set(slot, this.pausedMs(slot));
			}
			this.#current = undefined;
			const endedMs = this.#clock.now();
			this.#earliestMs = endedMs + (endedMs - startedMs);
			this.#report(slots);
		};
		const cancelTimeout = this.#clock.after(WINNING_PAUSE_MS, end);
		let cancelTick = (): void => undefined;
		const tick = (): void => {
			cancelTick = this.#clock.after(PAUSED_PROGRESS_MS, tick);
			this.#report(slots);
		};
		tick();
		return join();
	}
}

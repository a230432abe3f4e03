import type { MonoMs } from '../domain/ids.ts';

/** The only source of time and timers, so that tests can control both. */
export interface Clock {
	/** Monotonic milliseconds, an integer. */
	now(): MonoMs;
	/** Unix time in milliseconds. Use it for display and for unique values, never for timeouts. */
	wallMs(): number;
	/** Resolves after `ms`; rejects with the signal's reason when it aborts first. */
	sleep(ms: number, signal?: AbortSignal): Promise<void>;
	/** Calls `run` once after `ms`; the returned function cancels it. */
	after(ms: number, run: () => void): () => void;
	/** Resolves once other pending work has had a turn. Long computations call it between their steps. */
	nextTurn(): Promise<void>;
}

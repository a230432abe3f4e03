/**
 * Decides when each call to one full node may start. At most `limits.chainCalls` run at a time, and urgent ones go first.
 *
 * A rate limit may count the calls that it refuses, so calls that retried by themselves would keep it shut. Instead,
 * one refusal pauses the whole queue. After the pause the calls start with a gap between them, which widens each time
 * the limit stays shut and narrows with each answer. So the queue settles near the rate that the full node allows.
 * A brief refusal does not widen it, because a gateway that others keep busy refuses some calls at any pace.
 */
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';

/** Without `Retry-After`, the pause doubles with each refusal in a row, between these bounds. */
const PAUSE_MS = { least: 250, most: 16_000 };
/** The gap widens after a limit has refused every call for `shutMs`. One below `leastMs` is dropped. */
const GAP = { firstMs: 100, leastMs: 10, mostMs: 5_000, shutMs: 4_000, widen: 1.5, narrow: 0.98 };

interface Waiter {
	readonly isUrgent: boolean;
	readonly start: () => void;
	readonly fail: (error: unknown) => void;
}

export class CallQueue {
	readonly #clock: Clock;
	readonly #waiting = new Set<Waiter>();
	#running = 0;
	/** Defined from a refusal until the next answer. */
	#refusal: { readonly since: number; readonly pauseMs: number; readonly until: number } | undefined;
	#gapMs = 0;
	#nextStartAt = 0;
	#cancelTimer: (() => void) | undefined;

	constructor(clock: Clock) {
		this.#clock = clock;
	}

	get isPaused(): boolean {
		return this.#clock.now() < (this.#refusal?.until ?? 0);
	}

	/** How long the rate limit has refused every call. */
	get refusedMs(): number {
		return this.#refusal === undefined ? 0 : this.#clock.now() - this.#refusal.since;
	}

	/** Resolves with the function that ends the turn. Rejects with the signal's reason, or as `failAll` says. */
	async turn(isUrgent: boolean, signal: AbortSignal): Promise<() => void> {
		signal.throwIfAborted();
		if (this.#waiting.size >= limits.chainCallQueue) {
			throw new PosterError('chain-timeout', `${this.#waiting.size} calls are already queued for the full node`, {
				advice: 'The full node cannot keep up. Check its load, or give this node a dedicated one.',
			});
		}
		const { promise, resolve, reject } = Promise.withResolvers<void>();
		const waiter = { isUrgent, start: resolve, fail: reject };
		const abort = (): void => {
			if (this.#waiting.delete(waiter)) reject(signal.reason);
			this.#startCalls();
		};
		signal.addEventListener('abort', abort);
		this.#waiting.add(waiter);
		this.#startCalls();
		await promise.finally(() => signal.removeEventListener('abort', abort));
		return () => {
			this.#running--;
			this.#startCalls();
		};
	}

	noteAnswer(): void {
		// The call began before the refusal, so it does not show that the limit has ended.
		if (this.isPaused) return;
		if (this.refusedMs >= GAP.shutMs) this.#gapMs = Math.min(this.#gapMs * GAP.widen, GAP.mostMs);
		this.#refusal = undefined;
		this.#gapMs = this.#gapMs < GAP.leastMs ? 0 : this.#gapMs * GAP.narrow;
	}

	noteRefusal(retryAfterMs = 0): void {
		// The calls that ran together are refused together, and count once.
		if (this.isPaused) return;
		const now = this.#clock.now();
		const last = this.#refusal;
		this.#gapMs = Math.max(GAP.firstMs, this.#gapMs);
		const pauseMs = last === undefined ? PAUSE_MS.least : Math.min(2 * last.pauseMs, PAUSE_MS.most);
		this.#nextStartAt = now + Math.max(pauseMs, Math.min(retryAfterMs, limits.rateLimitMs));
		this.#refusal = { since: last?.since ?? now, pauseMs, until: this.#nextStartAt };
	}

	failAll(error: PosterError): void {
		for (const { fail } of this.#waiting) fail(error);
		this.#waiting.clear();
	}

	#startCalls(): void {
		this.#cancelTimer?.();
		while (this.#running < limits.chainCalls) {
			const next = this.#waiting.values().find(({ isUrgent }) => isUrgent) ?? this.#waiting.values().next().value;
			if (next === undefined) return;
			const now = this.#clock.now();
			if (now < this.#nextStartAt) {
				this.#cancelTimer = this.#clock.after(this.#nextStartAt - now, () => this.#startCalls());
				return;
			}
			this.#nextStartAt = now + Math.round(this.#gapMs);
			this.#waiting.delete(next);
			this.#running++;
			next.start();
		}
	}
}

/**
 * Decides when each call to one full node may start. ask.ts states the rules, and this file keeps those of order and pace.
 *
 * Order: at most `limits.chainCalls` run at a time. The steps of a due proof go first, and monitoring gives way to proving.
 *
 * Pace: a proxy may refuse a single method, so a refusal pauses only that method. A refused probe, or refusals of two
 * needed methods in a row, show a limit on all calls. Those pause the whole queue, because a limit that counts refused
 * calls would otherwise stay shut. The calls then start with a gap between them, which widens each time the limit stays
 * shut and narrows with each answer. So the queue settles near the rate that the full node allows.
 */
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import { isRateLimited } from '../rpc/errors.ts';
import { isNeeded, isProbe, isUrgent, type Method } from '../rpc/methods.ts';

/** A pause doubles with each refusal in a row. A plain failure may be a restart, whose end we must notice soon. */
const PAUSE_MS = { first: 250, afterFailure: 2_000, afterRateLimit: 16_000 };
/** This many failures of a method in a row count as a refusal. nginx, for example, limits a rate with HTTP 503. */
export const FAILURES_IN_ROW = 10;
/** The gap widens after a limit has refused every call for `shutMs`. One below `leastMs` is dropped. */
const GAP = { firstMs: 100, leastMs: 10, mostMs: 5_000, shutMs: 3_000, widen: 1.5, narrow: 0.98 };
/** Calls that only proving's needed methods and the checks may use, so that no hung method can keep them out. */
export const RESERVED_CALLS = 4;
/** While proving has calls, each of monitoring's waits for `yieldMs`, and they take at most one turn in `share`. */
export const MONITORING = { calls: 4, yieldMs: 5_000, share: 10 };

/** Undefined for a command, and for the client's own checks and pushes. */
export type Purpose = 'proving' | 'monitoring' | undefined;

export interface Call {
	readonly method: Method;
	readonly purpose?: Purpose;
	/** False if the call should fail with the pause's error instead. */
	readonly mayWait: (pause: Pause) => boolean;
}

export interface Pause {
	readonly scope: Method | 'all';
	readonly error: PosterError;
	readonly ms: number;
	/** The sum of the earlier pauses in this row. */
	readonly waitedMs: number;
	readonly until: number;
	/** As `Retry-After` asks. Until then, calls that have somewhere else to go stay away. */
	readonly retryAt: number;
}

interface Waiter extends Call, PromiseWithResolvers<void> {
	readonly since: number;
}

export class CallQueue {
	readonly #clock: Clock;
	readonly #waiting = new Set<Waiter>();
	readonly #running = new Set<Waiter>();
	/** Each stays from a refusal until the next answer. */
	readonly #pauses = new Map<Pause['scope'], Pause>();
	readonly #failuresInRow = new Map<Method, number>();
	/** The needed methods that were refused since the last answer. */
	readonly #refused = new Set<Method>();
	#gapMs = 0;
	#nextStartAt = 0;
	#nextMonitoringAt = 0;
	#cancelTimer: (() => void) | undefined;

	constructor(clock: Clock) {
		this.#clock = clock;
	}

	/** How long the full node has refused every call. */
	get shutMs(): number {
		return this.#pauses.get('all')?.waitedMs ?? 0;
	}

	isPaused(method: Method): boolean {
		return this.#pausesOf(method).length > 0;
	}

	/** Resolves with the function that ends the turn. Rejects with the signal's reason, or with the error of a pause. */
	async turn(call: Call, signal: AbortSignal): Promise<() => void> {
		signal.throwIfAborted();
		if (this.#waiting.size >= limits.chainCallQueue / (call.purpose === 'monitoring' ? 2 : 1)) {
			throw new PosterError('chain-timeout', `${this.#waiting.size} calls are already queued for the full node`, {
				advice: 'The full node cannot keep up. Check its load, or give this node a dedicated one.',
			});
		}
		const waiter = { ...call, ...Promise.withResolvers<void>(), since: this.#clock.now() };
		const abort = (): void => {
			if (this.#waiting.delete(waiter)) waiter.reject(signal.reason);
			if (this.#waiting.size === 0) this.#cancelTimer?.();
		};
		signal.addEventListener('abort', abort);
		this.#waiting.add(waiter);
		this.#startCalls();
		await waiter.promise.finally(() => signal.removeEventListener('abort', abort));
		return () => {
			this.#running.delete(waiter);
			// The answer often leads straight to the next step of a proof, which should not find its place taken.
			if (this.#waiting.size > 0) void this.#clock.nextTurn().then(() => this.#startCalls());
		};
	}

	noteAnswer(method: Method): void {
		// The call began before the refusal, so it does not show that the limit has ended.
		if (this.#pausesOf(method).some(({ until }) => this.#clock.now() < until)) return;
		if (this.shutMs >= GAP.shutMs) this.#gapMs = Math.min(this.#gapMs * GAP.widen, GAP.mostMs);
		this.#gapMs = this.#gapMs < GAP.leastMs ? 0 : this.#gapMs * GAP.narrow;
		this.#pauses.delete('all');
		this.#pauses.delete(method);
		this.#failuresInRow.delete(method);
		this.#refused.clear();
	}

	/** Takes each attempt that a limiter may have refused. With `obeysRetryAfter`, that header holds up every call. */
	noteFailure(method: Method, error: PosterError, obeysRetryAfter = false): void {
		// After a pause the count starts again, so that a load balancer with few live daemons still gets enough attempts.
		const inRow = ((this.#failuresInRow.get(method) ?? 0) + 1) % FAILURES_IN_ROW;
		this.#failuresInRow.set(method, inRow);
		if (!isRateLimited(error) && inRow > 0) return;
		if (isNeeded(method)) {
			this.#refused.add(method);
			this.#gapMs = Math.max(GAP.firstMs, this.#gapMs);
		}
		const scope = isProbe(method) || (isNeeded(method) && this.#refused.size > 1) ? 'all' : method;
		const now = this.#clock.now();
		const last = this.#pauses.get(scope);
		// The calls that ran together are refused together, and count once.
		if (last !== undefined && now < last.until) return;
		const mostMs = isRateLimited(error) ? PAUSE_MS.afterRateLimit : PAUSE_MS.afterFailure;
		const ownMs = last === undefined ? PAUSE_MS.first : Math.min(2 * last.ms, mostMs);
		const askedMs = Math.max(ownMs, Math.min(Number(error.meta['retryAfterMs'] ?? 0), limits.rateLimitMs));
		const ms = obeysRetryAfter ? askedMs : ownMs;
		const waitedMs = last === undefined ? 0 : last.waitedMs + last.ms;
		this.#pauses.set(scope, { scope, error, ms, waitedMs, until: now + ms, retryAt: now + askedMs });
	}

	#pausesOf(method: Method): readonly Pause[] {
		const pauses = [this.#pauses.get('all'), this.#pauses.get(method)];
		return pauses.filter((pause) => pause !== undefined).filter(({ retryAt }) => this.#clock.now() < retryAt);
	}

	#startCalls(): void {
		this.#cancelTimer?.();
		for (const waiter of this.#pauses.size > 0 ? this.#waiting : []) {
			const pause = this.#pausesOf(waiter.method).find((one) => !waiter.mayWait(one));
			if (pause !== undefined && this.#waiting.delete(waiter)) waiter.reject(pause.error);
		}
		while (this.#waiting.size > 0 && this.#running.size < limits.chainCalls) {
			const now = this.#clock.now();
			const times = this.#startTimes();
			const ready = [...times.keys()].filter((waiter) => (times.get(waiter) as number) <= now);
			const next = ready.find(({ method, purpose }) => isUrgent(method) && purpose !== 'monitoring') ?? ready[0];
			if (next === undefined) {
				if (times.size > 0)
					this.#cancelTimer = this.#clock.after(Math.min(...times.values()) - now, () => this.#startCalls());
				return;
			}
			this.#nextStartAt = now + Math.round(this.#gapMs);
			const apartMs = Math.max(MONITORING.yieldMs / MONITORING.calls, MONITORING.share * this.#gapMs);
			if (next.purpose === 'monitoring') this.#nextMonitoringAt = now + Math.round(apartMs);
			this.#waiting.delete(next);
			this.#running.add(next);
			next.resolve();
		}
	}

	/** The earliest start of each waiting call, unless its kind has all its places taken. */
	#startTimes(): ReadonlyMap<Waiter, number> {
		const running = [...this.#running];
		const isMonitoring = ({ purpose }: Call): boolean => purpose === 'monitoring';
		const isLesser = (call: Call): boolean => isMonitoring(call) || !isNeeded(call.method);
		const isLesserFull = running.filter(isLesser).length >= limits.chainCalls - RESERVED_CALLS;
		const isMonitoringFull = running.filter(isMonitoring).length >= MONITORING.calls;
		const isProving = [...running, ...this.#waiting].some(({ purpose }) => purpose === 'proving');
		const times = new Map<Waiter, number>();
		for (const waiter of this.#waiting) {
			if ((isMonitoringFull && isMonitoring(waiter)) || (isLesserFull && isLesser(waiter))) continue;
			const yields =
				isProving && isMonitoring(waiter) ? [waiter.since + MONITORING.yieldMs, this.#nextMonitoringAt] : [];
			const pauses = this.#pausesOf(waiter.method).map(({ until }) => until);
			times.set(waiter, Math.max(this.#nextStartAt, ...yields, ...pauses));
		}
		return times;
	}
}

/**
 * The record of one full node's health, after `tracker.Progress` of etcd raft. Routing, repeats, the alarms and through
 * them the verdict and `--borrow` all follow its `status`:
 *
 *     serving     nothing is wrong
 *     degraded    it is slow, limits our rate or fails some calls, and proofs still land
 *     unfit       it answers, but cannot serve a deadline, or refuses our token
 *     down        it does not answer, fails every call, or serves another network
 *
 * A call can fail for reasons of its own, such as one miner's state. So only the probes of methods.ts, which every
 * full node answers quickly, can show that one is down or slow. Other files report what they see through the methods
 * named `note…`, and only this one changes the record.
 *
 * Example: a daemon behind a load balancer dies, and half of the calls succeed only when they are repeated. After a
 * minute the full node is degraded. More daemons die, so that long runs of probes fail, and it is down until the next
 * answer. An outage looks like no restart if some calls got through in it, or if it outlasts the time since the one
 * before. The full node is then unfit until five minutes pass without any.
 */
import type { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import { behind, failing, flaky, isRateLimited, isTurnedAway, isUnreachable, slow, throttled } from '../rpc/errors.ts';
import { isNeeded, isProbe, type Method } from '../rpc/methods.ts';

/** If half of all calls fail, one probe in 65,000 begins so long a run of failures. */
const DOWN_FAILURES = 16;
/** A probe that takes this long counts as trouble. */
const SLOW_MS = 5_000;
/** Trouble degrades a full node if it is seen this many times, and at least this far apart. One burst may be a restart. */
const TROUBLE = { times: 3, apartMs: 20_000 };
/** Trouble is forgotten after this long without any. If one call in 50 fails, no gap is as long. */
const FORGET_MS = 30 * 60_000;
const UNFIT_MS = 5 * 60_000;
/** A method's backoff after a call has used up its attempts, and after an optional one has timed out twice in a row. */
const BACKOFF_MS = { failed: 10_000, hung: 120_000 };

/** From the best to the worst. */
export const STATES = ['serving', 'degraded', 'unfit', 'down'] as const;

/** `error` says what is wrong, and what to do. */
export interface Fault {
	readonly state: Exclude<(typeof STATES)[number], 'serving'>;
	readonly error: PosterError;
	/** For how long it has hung, or its proxy has failed in its place. Undefined for any other fault. */
	readonly hungMs?: number;
}

export type Status = Fault | { readonly state: 'serving'; readonly error?: undefined };

interface Sighting {
	readonly error: PosterError;
	readonly at: number;
}

interface Streak {
	readonly error: PosterError;
	readonly inRow: number;
}

export class FullNodeHealth {
	readonly #url: string;
	readonly #clock: Clock;
	#answeredAt: number | undefined;
	#latencyMs = 0;
	/** The last failed attempt of a probe, how many have failed since one was answered, and when the first began. */
	#failedProbe: (Streak & { readonly since: number }) | undefined;
	/** Defined while it is down, with the time of its first failure. Only a probe's answer ends that. */
	#outage: (Sighting & { readonly hadAnswers: boolean }) | undefined;
	/** The last outage that has ended, and whether it looked like no restart. */
	#lastOutage: (Sighting & { readonly isChronic: boolean }) | undefined;
	/** The latest call that was slow, refused by a rate limit, or answered only when it was repeated. */
	#trouble: (Sighting & { readonly times: number }) | undefined;
	/** A call that timed out here and then succeeded elsewhere. A node that hangs on state calls may answer probes. */
	#hang: Sighting | undefined;
	/** Defined while the periodic checks fail. */
	#failedCheck: Streak | undefined;
	/** Defined until that method is answered, or a check finds no fault with the token. */
	#refusedToken: { readonly method: Method; readonly error: PosterError } | undefined;
	/** Defined if the last check of its network found another one. */
	#wrongNetwork: PosterError | undefined;
	#heavierUrl: string | undefined;
	/** How far it was behind the heaviest head at their last comparison. */
	#lagEpochs = 0;
	/** The methods whose last call timed out or used up its attempts, each with the end of its backoff. */
	readonly #backoffUntil = new Map<Method, number>();

	constructor(url: string, clock: Clock) {
		this.#url = url;
		this.#clock = clock;
	}

	get status(): Status {
		const lastOutage = this.#recent(this.#lastOutage, UNFIT_MS);
		if (this.#wrongNetwork) return { state: 'down', error: this.#wrongNetwork };
		if (this.#outage) {
			const { error, at } = this.#outage;
			if (!isUnreachable(error) || lastOutage?.isChronic) return { state: 'down', error: failing(this.#url, error) };
			const hangs = error.code === 'chain-timeout' || error.meta['httpStatus'] !== undefined;
			return { state: 'down', error, ...(hangs && { hungMs: this.#clock.now() - at }) };
		}
		const unfitness = lastOutage?.isChronic
			? failing(this.#url, lastOutage.error)
			: (this.#missingMethods ?? this.#lag ?? this.#refusedToken?.error);
		if (unfitness) return { state: 'unfit', error: unfitness };
		const trouble = this.#recent(this.#hang, limits.headCompareMs)?.error ?? this.#lastingTrouble;
		return trouble ? { state: 'degraded', error: trouble } : { state: 'serving' };
	}

	get canServe(): boolean {
		const { state } = this.status;
		return state === 'serving' || state === 'degraded';
	}

	/** True after any recent trouble, even before it degrades the full node. */
	get hasTrouble(): boolean {
		return this.#recent(this.#trouble, FORGET_MS) !== undefined;
	}

	get hasAnswered(): boolean {
		return this.#answeredAt !== undefined;
	}

	/** The time that the last probe took. */
	get latencyMs(): number {
		return this.#latencyMs;
	}

	/** The periodic checks that have failed in a row. */
	get failedChecks(): number {
		return this.#failedCheck?.inRow ?? 0;
	}

	/** Defined while it is on a lighter fork: the URL of a full node on the heavier chain. */
	get heavierUrl(): string | undefined {
		return this.#heavierUrl;
	}

	/** `over` until the method is answered again. */
	backoffOf(method: Method): 'none' | 'running' | 'over' {
		const until = this.#backoffUntil.get(method);
		if (until === undefined) return 'none';
		return this.#clock.now() < until ? 'running' : 'over';
	}

	/** `failure` is the error of the call's previous attempt, if it had one. */
	noteAnswer(method: Method, ms: number, failure: PosterError | undefined): void {
		this.#answeredAt = this.#clock.now();
		this.#backoffUntil.delete(method);
		if (this.#refusedToken?.method === method) this.#refusedToken = undefined;
		if (failure) this.#noteTrouble(flaky(this.#url, failure));
		if (!isProbe(method)) return;
		if (ms >= SLOW_MS) this.#noteTrouble(slow(this.#url, `took ${Math.round(ms / 1000)} s to answer ${method}`));
		this.#latencyMs = ms;
		// Only the next answer shows that a probe's failure was random, or that a proxy's outage was short.
		const failed = this.#failedProbe?.error;
		if (failed && (!this.#outage || isTurnedAway(failed))) this.#noteTrouble(flaky(this.#url, failed));
		this.#failedProbe = undefined;
		if (this.#outage === undefined) return;
		const { error, at: began, hadAnswers } = this.#outage;
		const now = this.#clock.now();
		const last = this.#lastOutage;
		// A proof needs little time, so it lands between short freezes.
		const isSoonAgain =
			last !== undefined && began - last.at < (last.isChronic ? UNFIT_MS : Math.min(now - began, UNFIT_MS));
		this.#lastOutage = { error, at: now, isChronic: (hadAnswers || isSoonAgain) && this.#lastingTrouble !== undefined };
		this.#outage = undefined;
		// It may have hung because it was going down.
		this.#hang = undefined;
	}

	/** Takes each failed attempt. `shutMs` is the time for which the full node has refused every call. */
	noteFailure(method: Method, error: PosterError, shutMs: number): void {
		const now = this.#clock.now();
		let isDown = false;
		if (isRateLimited(error)) {
			this.#noteTrouble(throttled(this.#url, error));
			isDown = shutMs >= limits.rateLimitMs;
		} else if (error.code === 'chain-permission') {
			if (isNeeded(method)) this.#refusedToken = { method, error };
		} else if (isProbe(method)) {
			const { inRow = 0, since = now - Number(error.meta['timeoutMs'] ?? 0) } = this.#failedProbe ?? {};
			this.#failedProbe = { error, inRow: inRow + 1, since };
			isDown = this.#failedProbe.inRow >= DOWN_FAILURES || error.code === 'chain-timeout';
		}
		if (!isDown) return;
		const at = this.#outage?.at ?? this.#failedProbe?.since ?? now;
		// A probe that hung may time out after the end of a freeze, when other calls are answered again.
		const hadAnswers = error.code !== 'chain-timeout' && (this.#answeredAt ?? at) - at >= TROUBLE.apartMs;
		this.#outage = { error, at, hadAnswers };
	}

	noteGivenUp(method: Method): void {
		this.#backoffUntil.set(method, this.#clock.now() + BACKOFF_MS.failed);
	}

	noteTimeout(method: Method): void {
		const isHung = this.#backoffUntil.has(method) && !isNeeded(method);
		this.#backoffUntil.set(method, this.#clock.now() + (isHung ? BACKOFF_MS.hung : 0));
	}

	/** One call tests whether the method works again. The backoff holds for the others until it ends. */
	noteTrial(method: Method, timeoutMs: number): void {
		this.#backoffUntil.set(method, this.#clock.now() + timeoutMs);
	}

	noteNetwork(error: PosterError | undefined): void {
		this.#wrongNetwork = error;
	}

	noteLag(epochs: number): void {
		this.#lagEpochs = epochs;
	}

	noteFork(heavierUrl: string | undefined): void {
		this.#heavierUrl = heavierUrl;
	}

	noteHang(): void {
		const error = slow(this.#url, 'did not answer a recent call, which another full node then took');
		this.#hang = { error, at: this.#clock.now() };
	}

	/** `error` is undefined if the check has passed. */
	noteCheck(error: PosterError | undefined): void {
		this.#failedCheck = error && { error, inRow: this.failedChecks + 1 };
		if (error?.code !== 'chain-permission') this.#refusedToken = undefined;
	}

	#noteTrouble(error: PosterError): void {
		const now = this.#clock.now();
		const last = this.#recent(this.#trouble, FORGET_MS);
		if (last && now - last.at < TROUBLE.apartMs) return;
		this.#trouble = { error, at: now, times: (last?.times ?? 0) + 1 };
	}

	get #lastingTrouble(): PosterError | undefined {
		const trouble = this.#recent(this.#trouble, FORGET_MS);
		return trouble && trouble.times >= TROUBLE.times ? trouble.error : undefined;
	}

	/** One failed check may be a restart. */
	get #missingMethods(): PosterError | undefined {
		const error = this.failedChecks >= 2 ? this.#failedCheck?.error : undefined;
		return error?.meta['methods'] !== undefined && error.meta['optional'] !== true ? error : undefined;
	}

	/** A fork has its own alarm. */
	get #lag(): PosterError | undefined {
		const isBehind = this.#heavierUrl === undefined && this.#lagEpochs >= limits.chainStallEpochs;
		return isBehind ? behind(this.#url, this.#lagEpochs) : undefined;
	}

	#recent<T extends Sighting>(sighting: T | undefined, withinMs: number): T | undefined {
		return sighting && this.#clock.now() - sighting.at < withinMs ? sighting : undefined;
	}
}

/**
 * The record of one full node's health, after `tracker.Progress` of etcd raft. Routing, repeats, the alarms and through
 * them the verdict and `--borrow` all follow its `status`:
 *
 *     serving     nothing is wrong
 *     degraded    it is slow, limits our rate or fails some calls, and proofs still land
 *     unfit       it answers, but cannot serve a deadline
 *     down        it does not answer, fails every call, or serves another network
 *
 * A call can fail for reasons of its own, such as one miner's state. So only the probes of methods.ts, which every
 * full node answers quickly, can show that one is down or slow. ask.ts reports each attempt of a call to the record,
 * and health-check.ts each periodic check.
 *
 * Example: a daemon behind a load balancer dies, and half of the calls succeed only when they are repeated. After a
 * minute the full node is degraded. More daemons die, so that long runs of probes fail, and it is down until the next
 * answer. When that happens twice within five minutes, it is unfit for the five minutes that follow.
 */
import { isPosterError, type PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import { behind, failing, flaky, isUnreachable, slow, throttled } from '../rpc/errors.ts';
import { isProbe, type Method } from '../rpc/methods.ts';
import { CallQueue } from './call-queue.ts';

/** If half of all calls fail, one probe in 65,000 begins so long a run of failures. */
const DOWN_FAILURES = 16;
/** A probe that takes this long counts as trouble. */
const SLOW_MS = 5_000;
/** Trouble degrades a full node if it is seen this many times, and at least this far apart. One burst may be a restart. */
const TROUBLE = { times: 3, apartMs: 20_000 };
/** Trouble is forgotten after this long without any. If one call in 50 fails, no gap is as long. */
const FORGET_MS = 30 * 60_000;
const UNFIT_MS = 5 * 60_000;

/** From the best to the worst. */
export const STATES = ['serving', 'degraded', 'unfit', 'down'] as const;

/** `error` says what is wrong, and what to do. */
export interface Fault {
	readonly state: Exclude<(typeof STATES)[number], 'serving'>;
	readonly error: PosterError;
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
	readonly queue: CallQueue;
	/**
	 * True if another full node can take this one's calls, so that they should move on instead of waiting here.
	 * failover.ts sets it.
	 */
	hasAlternative: () => boolean = () => false;
	/** The methods whose last call timed out or used up its attempts, each with the end of its backoff (ask.ts). */
	readonly backoffUntil = new Map<Method, number>();
	/** The check of its network, if that is running or has passed. Each outage deletes it (failover.ts). */
	admission: Promise<void> | undefined;
	/** Defined if the last such check found another network. */
	wrongNetwork: PosterError | undefined;
	/** Defined while it is on a lighter fork: the URL of a full node on the heavier chain (fork-choice.ts). */
	heavierUrl: string | undefined;
	/** How far it was behind the heaviest head at their last comparison. */
	lagEpochs = 0;
	/** When it last showed that it has each method (method-check.ts). */
	foundMethods = new Map<Method, number>();
	/** The senders whose keys its wallet held at the last look, oldest first (health-check.ts). */
	readonly foundKeys = new Set<string>();

	readonly #url: string;
	readonly #clock: Clock;
	#hasAnswered = false;
	#latencyMs = 0;
	/** The last failed attempt of a probe, and how many have failed since one was answered. */
	#failedProbe: Streak | undefined;
	/** Defined while it is down. Only a probe's answer ends that. */
	#outage: PosterError | undefined;
	/** The last outage that has ended, and whether it followed closely on another while there was trouble. */
	#lastOutage: (Sighting & { readonly isRepeated: boolean }) | undefined;
	/** The latest call that was slow, refused by a rate limit, or answered only when it was repeated. */
	#trouble: (Sighting & { readonly times: number }) | undefined;
	/** A call that timed out here and then succeeded elsewhere. A node that hangs on state calls may answer probes. */
	#hang: Sighting | undefined;
	/** Defined while the periodic checks fail. */
	#failedCheck: Streak | undefined;

	constructor(url: string, clock: Clock) {
		this.#url = url;
		this.#clock = clock;
		this.queue = new CallQueue(clock);
	}

	get status(): Status {
		const lastOutage = this.#recent(this.#lastOutage, UNFIT_MS);
		if (this.wrongNetwork) return { state: 'down', error: this.wrongNetwork };
		if (this.#outage) {
			const isSilent = isUnreachable(this.#outage) && !lastOutage?.isRepeated;
			return { state: 'down', error: isSilent ? this.#outage : failing(this.#url, this.#outage) };
		}
		const unfitness = lastOutage?.isRepeated
			? failing(this.#url, lastOutage.error)
			: (this.#missingMethods ?? this.#lag);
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
		return this.#hasAnswered;
	}

	/** The time that the last probe took. */
	get latencyMs(): number {
		return this.#latencyMs;
	}

	/** The periodic checks that have failed in a row. */
	get failedChecks(): number {
		return this.#failedCheck?.inRow ?? 0;
	}

	/** `failure` is the error of the call's previous attempt, if it had one. */
	noteAnswer(method: Method, ms: number, failure: PosterError | undefined): void {
		this.#hasAnswered = true;
		this.queue.noteAnswer();
		this.backoffUntil.delete(method);
		if (failure) this.#noteTrouble(flaky(this.#url, failure));
		if (!isProbe(method)) return;
		if (ms >= SLOW_MS) this.#noteTrouble(slow(this.#url, `took ${Math.round(ms / 1000)} s to answer ${method}`));
		this.#latencyMs = ms;
		// Beside another full node, a slow failure is not repeated here. Only the next probe shows that it was random.
		if (this.#failedProbe && !this.#outage) this.#noteTrouble(flaky(this.#url, this.#failedProbe.error));
		this.#failedProbe = undefined;
		if (this.#outage === undefined) return;
		const isRepeated = this.#lastingTrouble !== undefined && this.#recent(this.#lastOutage, UNFIT_MS) !== undefined;
		this.#lastOutage = { error: this.#outage, at: this.#clock.now(), isRepeated };
		this.#outage = undefined;
		// It may have hung because it was going down.
		this.#hang = undefined;
	}

	/** Takes each failed attempt, unless a rate limit refused it. A refused token has its own alarm. */
	noteFailure(method: Method, error: PosterError): void {
		if (!isProbe(method) || error.code === 'chain-permission') return;
		this.#failedProbe = { error, inRow: (this.#failedProbe?.inRow ?? 0) + 1 };
		if (this.#failedProbe.inRow >= DOWN_FAILURES || isPosterError(error, 'chain-timeout')) this.#outage = error;
	}

	/** Pauses the queue. Returns false if the waiting calls, and the refused one, should fail instead of waiting. */
	noteRateLimit(error: PosterError): boolean {
		this.queue.noteRefusal(error.meta['retryAfterMs'] as number | undefined);
		this.#noteTrouble(throttled(this.#url, error));
		const isShut = this.queue.refusedMs >= limits.rateLimitMs;
		if (isShut) this.#outage = error;
		const mayWait = !isShut && !this.hasAlternative();
		if (!mayWait) this.queue.failAll(error);
		return mayWait;
	}

	noteHang(): void {
		const error = slow(this.#url, 'did not answer a recent call, which another full node then took');
		this.#hang = { error, at: this.#clock.now() };
	}

	/** `error` is undefined if the check has passed. */
	noteCheck(error: PosterError | undefined): void {
		this.#failedCheck = error && { error, inRow: this.failedChecks + 1 };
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
		const isBehind = this.heavierUrl === undefined && this.lagEpochs >= limits.chainStallEpochs;
		return isBehind ? behind(this.#url, this.lagEpochs) : undefined;
	}

	#recent<T extends Sighting>(sighting: T | undefined, withinMs: number): T | undefined {
		return sighting && this.#clock.now() - sighting.at < withinMs ? sighting : undefined;
	}
}

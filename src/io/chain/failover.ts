/**
 * Fails over between full nodes. Calls go to the current one: the node that delivers heads, or else the last one that
 * responded. Any failure moves a call to the next node, including an RPC error: one node's state may be damaged or
 * pruned, and a hosted node may lack a method.
 *
 * A full node is admitted when it has shown that it serves our network (network-check.ts). This is checked before its
 * first use and after each outage, because another server may then have the address.
 *
 * There are three ways to make a call: `call` tries the nodes in turn, `use` asks a given one, and `each` asks all.
 * heads.ts and fork-choice.ts change the current node with `prefer` and `leave`.
 *
 * A failed call is repeated in two cases: by `ask` after an error that may be random, before the next node gets its
 * turn, and by `retryRateLimited` after a rate limit, if no node has answered.
 */
import { assert, isPosterError, type PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import { isRateLimited, mayBeRandom, mayFailOver, mostInformative, timedOut } from './errors.ts';
import { isNeeded, type Method } from './methods.ts';
import type { RpcEndpoint, RpcRequest } from './rpc-endpoint.ts';

/** The first and the longest pause before a rate-limited call is repeated. */
const RATE_LIMIT_RETRY_MS = 100;
const RATE_LIMIT_RETRY_MAX_MS = 2_000;
/** If half of all calls fail, one in a million fails this often in a row. */
export const ATTEMPTS = 20;
/** A call is repeated only within this time of its first attempt, so that repeats hardly delay a failover. */
const REPEAT_MS = 2_000;
/** After all attempts have failed, each call of that method gets one attempt for this long. The full node may be down. */
const BACKOFF_MS = 10_000;
/** Timeout of a call that the caller can do without, and should not wait for. */
export const BRIEF_CALL_MS = 3_000;
/**
 * After a method that proofs do not need has timed out, its timeout is `BRIEF_CALL_MS` for this long. With dozens of
 * miners, its hung calls would otherwise take all of `limits.chainCalls`, and the needed calls would wait behind them.
 */
const HUNG_BACKOFF_MS = 300_000;

export interface ChainRequest<T> extends RpcRequest<T> {
	readonly method: Method;
	/** True for further errors that are a proper answer to this call, and so are not repeated. */
	readonly isAnswer?: (error: PosterError) => boolean;
}

/**
 * Makes one call to one full node, and repeats it after an error that may be random. It does not pause, because a load
 * balancer gives the next attempt to another daemon. The call must be safe to run twice.
 *
 * If all attempts fail, or an optional method hangs, we back off from that method until it answers or the backoff ends.
 * Its calls are then not repeated, and an optional method gets only the brief timeout.
 */
export async function ask<T>(endpoint: RpcEndpoint, request: ChainRequest<T>, signal: AbortSignal): Promise<T> {
	const { clock, backoffUntil } = endpoint;
	const { method, isAnswer } = request;
	const start = clock.now();
	const isBackingOff = start < (backoffUntil.get(method) ?? start);
	const isBrief = isBackingOff && !isNeeded(method);
	let failure: PosterError | undefined;
	for (let attempt = 1; ; attempt++) {
		try {
			const answer = await endpoint.call(isBrief ? { ...request, timeoutMs: BRIEF_CALL_MS } : request, signal);
			backoffUntil.delete(method);
			endpoint.randomFailure ??= failure;
			return answer;
		} catch (error) {
			if (isBackingOff || signal.aborted) throw error;
			// Our own repeats have used up the rate limit, which must not hide the error that caused them.
			if (failure !== undefined && isRateLimited(error)) break;
			// A call with a short timeout of its own does not show that the method hangs.
			const hasHung = isPosterError(error, 'chain-timeout') && request.timeoutMs === undefined;
			if (hasHung && !isNeeded(method)) backoffUntil.set(method, clock.now() + HUNG_BACKOFF_MS);
			if (!mayBeRandom(error) || isAnswer?.(error)) throw error;
			failure = error;
		}
		if (attempt === ATTEMPTS || clock.now() - start >= REPEAT_MS) break;
	}
	backoffUntil.set(method, clock.now() + BACKOFF_MS);
	throw failure;
}

/** A rate limit is no outage, so the call is repeated for `patienceMs`. */
export async function retryRateLimited<T>(
	clock: Clock,
	call: () => Promise<T>,
	patienceMs: number,
	signal: AbortSignal,
): Promise<T> {
	const end = clock.now() + patienceMs;
	for (let pauseMs: number = RATE_LIMIT_RETRY_MS; ; pauseMs = Math.min(2 * pauseMs, RATE_LIMIT_RETRY_MAX_MS)) {
		try {
			return await call();
		} catch (error) {
			if (!isRateLimited(error) || clock.now() >= end) throw error;
		}
		await clock.sleep(pauseMs, signal);
	}
}

export class Failover {
	/** In order of preference. */
	endpoints: readonly RpcEndpoint[];
	/** Each node on a lighter fork, with a node on the heavier chain. `ForkChoice` maintains it. */
	readonly forks = new Map<RpcEndpoint, RpcEndpoint>();
	readonly #checkAdmission: (endpoint: RpcEndpoint) => Promise<void>;
	readonly #clock: Clock;
	readonly #log: Log;
	/** Admission checks that are running or have passed. */
	readonly #admissions = new Map<RpcEndpoint, Promise<void>>();
	/** When a call last timed out on each node and then succeeded on another. */
	readonly #timedOutAt = new Map<RpcEndpoint, number>();
	#current: RpcEndpoint;

	/** `check` rejects if a full node must not be used. */
	constructor(
		endpoints: readonly RpcEndpoint[],
		check: (endpoint: RpcEndpoint) => Promise<void>,
		{ clock, log }: { readonly clock: Clock; readonly log: Log },
	) {
		assert(endpoints[0] !== undefined, 'there is a full node');
		this.#current = endpoints[0];
		this.endpoints = endpoints;
		this.#checkAdmission = check;
		this.#clock = clock;
		this.#log = log;
	}

	/** All endpoints, starting with the current one. */
	get fromCurrent(): readonly RpcEndpoint[] {
		const index = this.endpoints.indexOf(this.#current);
		return [...this.endpoints.slice(index), ...this.endpoints.slice(0, index)];
	}

	/** The current endpoint, then the others that are not on a lighter fork. */
	get usable(): readonly RpcEndpoint[] {
		return this.fromCurrent.filter((endpoint, index) => index === 0 || !this.forks.has(endpoint));
	}

	get current(): RpcEndpoint {
		return this.#current;
	}

	/** A node that hangs on state calls may still deliver heads, so it is passed over for a while. */
	isSlow(endpoint: RpcEndpoint): boolean {
		return this.#clock.now() - (this.#timedOutAt.get(endpoint) ?? Number.NEGATIVE_INFINITY) < limits.headCompareMs;
	}

	/**
	 * Runs `run` on all endpoints and returns the results that arrive within `limits.chainOthersMs` of the first. Rejects
	 * `chain-network` if any node is on the wrong network, or the most informative error if all of them fail.
	 */
	async each<T>(run: (endpoint: RpcEndpoint) => Promise<T>): Promise<T[]> {
		const firstAnswer = Promise.withResolvers<void>();
		const finished = new AbortController();
		const tooLate = async (endpoint: RpcEndpoint): Promise<never> => {
			await firstAnswer.promise;
			return this.#rejectAfterGrace(endpoint, finished.signal);
		};
		const answer = async (endpoint: RpcEndpoint): Promise<T> => {
			const result = await run(endpoint);
			firstAnswer.resolve();
			return result;
		};
		const settled = await Promise.allSettled(
			this.endpoints.map((endpoint) => Promise.race([answer(endpoint), tooLate(endpoint)])),
		);
		finished.abort();
		const failures = settled.flatMap((result): unknown[] => (result.status === 'rejected' ? [result.reason] : []));
		const fatal = failures.find((reason) => !isPosterError(reason) || reason.code === 'chain-network');
		if (fatal !== undefined) throw fatal;
		if (failures.length === this.endpoints.length) throw mostInformative(failures);
		for (const error of failures) this.#log.error({ error }, 'a full node is unusable');
		return settled.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
	}

	/** Rejects if the endpoint fails its admission check. */
	async admit(endpoint: RpcEndpoint): Promise<void> {
		let check = this.#admissions.get(endpoint);
		if (check === undefined) {
			check = this.#checkAdmission(endpoint);
			this.#admissions.set(endpoint, check);
		}
		try {
			await check;
		} catch (error) {
			this.#admissions.delete(endpoint);
			// The node is down, not slow, and its next admission shows that it is back.
			this.#timedOutAt.delete(endpoint);
			throw error;
		}
	}

	/** Admits the endpoint and then runs the calls. If the full node fails, it must be admitted again. */
	async use<T>(endpoint: RpcEndpoint, run: (endpoint: RpcEndpoint) => Promise<T>): Promise<T> {
		try {
			await this.admit(endpoint);
			return await run(endpoint);
		} catch (error) {
			if (mayFailOver(error) && !isRateLimited(error)) this.#admissions.delete(endpoint);
			throw error;
		}
	}

	/** Tries each usable endpoint, and waits for a rate limit only if none answers. Rejects with the most informative error. */
	call<T>(run: (endpoint: RpcEndpoint) => Promise<T>, signal: AbortSignal): Promise<T> {
		return retryRateLimited(this.#clock, () => this.#tryEach(run, signal), this.#current.timeoutMs, signal);
	}

	async #tryEach<T>(run: (endpoint: RpcEndpoint) => Promise<T>, signal: AbortSignal): Promise<T> {
		const errors: unknown[] = [];
		const { usable } = this;
		for (const endpoint of usable) {
			try {
				// Once one node has returned an RPC error, do not wait long for another that hangs.
				if (errors.some((error) => isPosterError(error, 'chain-rpc'))) {
					await Promise.race([this.admit(endpoint), this.#rejectAfterGrace(endpoint, signal)]);
				}
				const answer = await this.use(endpoint, run);
				// `errors` has one entry for each earlier endpoint, in the same order.
				const slowEndpoints = usable.filter((_, i) => isPosterError(errors[i], 'chain-timeout'));
				for (const slow of slowEndpoints) this.#timedOutAt.set(slow, this.#clock.now());
				// An RPC error moves only this call. After an outage or a refused token, later calls start here too.
				if (errors.some(mayFailOver) && this.current !== endpoint) {
					this.prefer(endpoint);
					this.#log.warn({ url: endpoint.url, error: errors[0] }, 'failing over to another full node');
				}
				return answer;
			} catch (error) {
				if (!isPosterError(error, 'chain-rpc') && !mayFailOver(error)) throw error;
				errors.push(error);
			}
		}
		throw mostInformative(errors);
	}

	async #rejectAfterGrace({ url }: RpcEndpoint, signal: AbortSignal): Promise<never> {
		await this.#clock.sleep(limits.chainOthersMs, signal);
		throw timedOut(url, 'the initial check', limits.chainOthersMs);
	}

	/** Calls in flight finish on the endpoints with which they began. */
	replace(endpoints: readonly RpcEndpoint[]): void {
		assert(endpoints[0] !== undefined, 'there is a full node');
		this.endpoints = endpoints;
		// The first one may be down or on a fork, so stay with the same full node until the heads are compared.
		this.#current = endpoints.find(({ href }) => href === this.#current.href) ?? endpoints[0];
		for (const byEndpoint of [this.forks, this.#admissions, this.#timedOutAt]) byEndpoint.clear();
	}

	/** Makes `endpoint` the first one that calls try, unless it has been removed. */
	prefer(endpoint: RpcEndpoint): void {
		if (this.endpoints.includes(endpoint)) this.#current = endpoint;
	}

	/** Reports a failure seen outside `call`, such as a lost subscription. */
	leave(endpoint: RpcEndpoint): void {
		this.#admissions.delete(endpoint);
		if (this.current === endpoint) this.#current = this.fromCurrent[1] ?? endpoint;
	}
}

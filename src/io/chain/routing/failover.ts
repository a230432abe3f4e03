/**
 * Fails over between full nodes. Calls go to the current one: the node that delivers heads, or else the last one that
 * responded. If its status shows that it cannot serve, they try the others first. Any failure moves a call to the next node, including an RPC error: one node's state may be damaged or
 * pruned, and a hosted node may lack a method.
 *
 * A full node is admitted when it has shown that it serves our network (network-check.ts). This is checked before its
 * first use and after each outage, because another server may then have the address.
 *
 * There are three ways to make a call: `call` tries the nodes in turn, `use` asks a given one, and `each` asks all.
 * heads.ts and fork-choice.ts change the current node with `prefer` and `leave`.
 */
import { assert, isPosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Log } from '../../../ports/log.ts';
import { type Fault, STATES } from '../calls/health.ts';
import type { RpcEndpoint } from '../calls/rpc-endpoint.ts';
import { isRateLimited, mayFailOver, mostInformative, timedOut } from '../rpc/errors.ts';
import type { Method } from '../rpc/methods.ts';

/** Moves the full nodes that cannot serve a deadline to the end. */
export function servingFirst(endpoints: readonly RpcEndpoint[]): readonly RpcEndpoint[] {
	return endpoints.toSorted((a, b) => Number(b.health.canServe) - Number(a.health.canServe));
}

export class Failover {
	/** In order of preference. */
	endpoints: readonly RpcEndpoint[] = [];
	readonly #checkAdmission: (endpoint: RpcEndpoint) => Promise<void>;
	readonly #clock: Clock;
	readonly #log: Log;
	/** The check of each full node's network, if that is running or has passed. An outage deletes it. */
	readonly #admissions = new WeakMap<RpcEndpoint, Promise<void>>();
	#current: RpcEndpoint;

	/** `check` rejects if a full node must not be used. */
	constructor(
		endpoints: readonly RpcEndpoint[],
		check: (endpoint: RpcEndpoint) => Promise<void>,
		{ clock, log }: { readonly clock: Clock; readonly log: Log },
	) {
		assert(endpoints[0] !== undefined, 'there is a full node');
		this.#current = endpoints[0];
		this.replace(endpoints);
		this.#checkAdmission = check;
		this.#clock = clock;
		this.#log = log;
	}

	/** All endpoints, starting with the current one. */
	get fromCurrent(): readonly RpcEndpoint[] {
		const index = this.endpoints.indexOf(this.#current);
		return [...this.endpoints.slice(index), ...this.endpoints.slice(0, index)];
	}

	/** The order in which a call tries them. Of those on a lighter fork, only the current one is usable. */
	get usable(): readonly RpcEndpoint[] {
		return servingFirst(this.fromCurrent.filter(({ health }, index) => index === 0 || health.heavierUrl === undefined));
	}

	get current(): RpcEndpoint {
		return this.#current;
	}

	/** Undefined if some full node can serve a deadline. Otherwise the fault of the one that comes closest. */
	get whyNoneServes(): Fault | undefined {
		if (this.usable.some(({ health }) => health.canServe)) return undefined;
		const faults = this.usable.map(({ health }) => health.status as Fault);
		// A refused token has its own alarm, and must not hide the outage of another full node.
		const rank = ({ state, error }: Fault): number =>
			error.code === 'chain-permission' ? STATES.length : STATES.indexOf(state);
		return faults.toSorted((a, b) => rank(a) - rank(b))[0];
	}

	/** Two degraded full nodes are no alternative to each other, or a call would give up early on both. */
	#hasAlternative(endpoint: RpcEndpoint, method: Method): boolean {
		const others = this.usable.filter((other) => other !== endpoint && !other.queue.isPaused(method));
		return others.some(({ health }) =>
			endpoint.health.canServe ? health.status.state === 'serving' : health.canServe,
		);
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
		try {
			await this.#admissions.getOrInsertComputed(endpoint, this.#checkAdmission);
		} catch (error) {
			this.#admissions.delete(endpoint);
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

	/** Tries each usable endpoint. Rejects with the most informative error. */
	async call<T>(run: (endpoint: RpcEndpoint) => Promise<T>, signal: AbortSignal): Promise<T> {
		const errors: unknown[] = [];
		const { usable, current: before } = this;
		for (const endpoint of usable) {
			try {
				// Once one node has returned an RPC error, do not wait long for another that hangs.
				if (errors.some((error) => isPosterError(error, 'chain-rpc'))) {
					await Promise.race([this.admit(endpoint), this.#rejectAfterGrace(endpoint, signal)]);
				}
				const answer = await this.use(endpoint, run);
				// `errors` has one entry for each earlier endpoint, in the same order.
				const slowEndpoints = usable.filter((_, i) => isPosterError(errors[i], 'chain-timeout'));
				for (const slow of slowEndpoints) slow.health.noteHang();
				// An RPC error moves only this call. After an outage or a refused token, later calls start here too.
				const hasMoved = errors.some(mayFailOver) || (errors.length === 0 && endpoint !== before);
				if (hasMoved && this.current !== endpoint) {
					this.prefer(endpoint);
					const error = errors[0] ?? before.health.status.error;
					this.#log.warn({ url: endpoint.url, error }, 'failing over to another full node');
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
		for (const endpoint of endpoints) endpoint.hasAlternative = (method) => this.#hasAlternative(endpoint, method);
	}

	/** Makes `endpoint` the first one that calls try, unless it has been removed. */
	prefer(endpoint: RpcEndpoint): void {
		if (this.endpoints.includes(endpoint)) this.#current = endpoint;
	}

	/** Reports a failure seen outside `call`, such as a lost subscription. */
	leave(endpoint: RpcEndpoint): void {
		this.#admissions.delete(endpoint);
		if (this.current === endpoint) this.#current = servingFirst(this.fromCurrent.slice(1))[0] ?? endpoint;
	}
}

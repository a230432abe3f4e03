/**
 * Fails over between full nodes. Calls go to the node that delivers heads, or else to the last one that responded. Any
 * failure moves a call to the next node, including an RPC error: one node's state may be damaged or pruned, and a
 * hosted node may lack a method.
 *
 * A node must be admitted before its first use and after each outage, because the address may now serve another
 * network.
 */
import { assert, isPosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import { mayFailOver, timedOut } from './errors.ts';
import type { RpcEndpoint, RpcRequest } from './rpc-endpoint.ts';

export class Failover {
	/** In order of preference. */
	readonly endpoints: readonly RpcEndpoint[];
	readonly #check: (endpoint: RpcEndpoint) => Promise<void>;
	readonly #clock: Clock;
	readonly #log: Log;
	/** Admission checks that are running or have passed. */
	readonly #admitted = new Map<RpcEndpoint, Promise<void>>();
	#current = 0;

	/** `check` rejects if a full node must not be used. */
	constructor(
		endpoints: readonly RpcEndpoint[],
		check: (endpoint: RpcEndpoint) => Promise<void>,
		{ clock, log }: { readonly clock: Clock; readonly log: Log },
	) {
		assert(endpoints.length > 0, 'there is a full node');
		this.endpoints = endpoints;
		this.#check = check;
		this.#clock = clock;
		this.#log = log;
	}

	/** All endpoints, starting with the current one. */
	get fromCurrent(): readonly RpcEndpoint[] {
		return this.endpoints.map((_, index) => this.#at(this.#current + index));
	}

	get current(): RpcEndpoint {
		return this.#at(this.#current);
	}

	/** Admits every reachable endpoint. Rejects like `each`. */
	async admitAll(): Promise<void> {
		await this.each((endpoint) => this.admit(endpoint));
	}

	/**
	 * Runs `run` on all endpoints and returns the results that arrive within `limits.chainOthersMs` of the first. Rejects
	 * `chain-network` if any node is on the wrong network, or the most informative error if all of them fail.
	 */
	async each<T>(run: (endpoint: RpcEndpoint) => Promise<T>): Promise<T[]> {
		const answered = Promise.withResolvers<void>();
		const over = new AbortController();
		const tooLate = async (endpoint: RpcEndpoint): Promise<never> => {
			await answered.promise;
			return this.#graceTimeout(endpoint, over.signal);
		};
		const answer = async (endpoint: RpcEndpoint): Promise<T> => {
			const result = await run(endpoint);
			answered.resolve();
			return result;
		};
		const settled = await Promise.allSettled(
			this.endpoints.map((endpoint) => Promise.race([answer(endpoint), tooLate(endpoint)])),
		);
		over.abort();
		const failures = settled.flatMap((result): unknown[] => (result.status === 'rejected' ? [result.reason] : []));
		const wrong = failures.find((reason) => !isPosterError(reason) || reason.code === 'chain-network');
		if (wrong !== undefined) throw wrong;
		if (failures.length === this.endpoints.length) throw mostInformative(failures);
		for (const error of failures) this.#log.error({ error }, 'a full node is unusable');
		return settled.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
	}

	/** Rejects if the endpoint fails its admission check. */
	async admit(endpoint: RpcEndpoint): Promise<void> {
		let check = this.#admitted.get(endpoint);
		if (check === undefined) {
			check = this.#check(endpoint);
			this.#admitted.set(endpoint, check);
		}
		try {
			await check;
		} catch (error) {
			this.#admitted.delete(endpoint);
			throw error;
		}
	}

	/** Tries each endpoint at most once. Rejects with the most informative error. */
	async call<T>(request: RpcRequest<T>, signal: AbortSignal): Promise<T> {
		const first = this.#current;
		const errors: unknown[] = [];
		for (;;) {
			const index = (first + errors.length) % this.endpoints.length;
			const endpoint = this.#at(index);
			try {
				// Once one node has returned an RPC error, do not wait long for another that hangs.
				const isUrgent = errors.some((error) => isPosterError(error, 'chain-rpc'));
				await (isUrgent
					? Promise.race([this.admit(endpoint), this.#graceTimeout(endpoint, signal)])
					: this.admit(endpoint));
				const answer = await endpoint.call(request, signal);
				if (errors.some(mayFailOver)) this.#moveTo(index, errors[0]);
				return answer;
			} catch (error) {
				const isAnswer = isPosterError(error, 'chain-rpc');
				if (isAnswer ? request.isFinal?.(error) : !mayFailOver(error)) throw error;
				if (!isAnswer) this.#admitted.delete(endpoint);
				errors.push(error);
				if (errors.length === this.endpoints.length) throw mostInformative(errors);
			}
		}
	}

	async #graceTimeout({ url }: RpcEndpoint, signal: AbortSignal): Promise<never> {
		await this.#clock.sleep(limits.chainOthersMs, signal);
		throw timedOut(url, 'the initial check', limits.chainOthersMs);
	}

	/** Makes `endpoint` the first one that calls try. */
	prefer(endpoint: RpcEndpoint): void {
		this.#current = this.endpoints.indexOf(endpoint);
	}

	/** Reports a failure seen outside `call`, such as a lost subscription. */
	leave(endpoint: RpcEndpoint): void {
		this.#admitted.delete(endpoint);
		if (this.current === endpoint) this.#current = (this.#current + 1) % this.endpoints.length;
	}

	#moveTo(index: number, error: unknown): void {
		if (this.#current === index) return;
		this.#current = index;
		this.#log.warn({ url: this.current.url, error }, 'failing over to another full node');
	}

	#at(index: number): RpcEndpoint {
		const endpoint = this.endpoints[index % this.endpoints.length];
		assert(endpoint !== undefined, 'the index is within the list');
		return endpoint;
	}
}

/** Prefers an RPC error to a refused token, and a refused token to a transport error. */
function mostInformative(errors: readonly unknown[]): unknown {
	const of = (code: string): unknown => errors.find((error) => isPosterError(error, code));
	return of('chain-rpc') ?? of('chain-permission') ?? errors.at(-1);
}

/** Calls one full node over HTTP, with limits on time and response size. ask.ts adds the queue and the repeats. */

import { raceSignal } from 'race-signal';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { FullNodeProgram } from '../../../domain/monitoring/setup.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Http } from '../../../ports/http.ts';
import type { Metrics } from '../../../ports/metrics.ts';
import type { BulkDecoder } from '../rpc/bulk-decoder.ts';
import { parseApiInfo } from '../rpc/endpoint-url.ts';
import { timedOut } from '../rpc/errors.ts';
import type { Method } from '../rpc/methods.ts';
import { type BulkResponse, decodeResponse } from '../rpc/responses.ts';
import { fullNodeHeaders, postToFullNode } from '../rpc/rpc-request.ts';
import { CallQueue } from './call-queue.ts';
import { FullNodeHealth } from './health.ts';

/** Maximum size of a ChainNotify frame. A reorg of 900 tipsets with 5 blocks each takes 9 MB. */
export const HEAD_FRAME_BYTES = 16 * 1024 * 1024;

export interface EndpointOptions {
	/** A URL or Lotus API info. `token` overrides a token in it. */
	readonly url: string;
	/** `v0` is for lotus-miner. */
	readonly version?: 'v0' | 'v1';
	/** A JWT. Without one, a full node grants at most read permission. */
	readonly token?: string;
	/** Reloads the token after a refusal, so that an operator can replace it without a restart. */
	readonly readToken?: () => Promise<string>;
}

export type ChainHttp = Pick<Http, 'post' | 'openSocket'>;

export interface RpcComponents {
	readonly clock: Clock;
	readonly metrics: Metrics;
	readonly http: ChainHttp;
	readonly reader: BulkDecoder;
}

export interface RpcRequest<T> {
	/** Without the prefix `Filecoin.`. */
	readonly method: string;
	readonly params: readonly unknown[];
	/** A function, or a reader that a worker thread can run. For the latter, the caller supplies the result type. */
	readonly read: ((result: unknown) => T) | Omit<BulkResponse, 'method'>;
	/** The metrics do not count such a call's failure. */
	readonly isMeantToFail?: boolean;
	/** The call is not safe to run twice. */
	readonly isOnce?: boolean;
	/** Replaces the endpoint's timeout. */
	readonly timeoutMs?: number;
}

export class RpcEndpoint {
	/** Safe to log. */
	readonly url: string;
	/** For requests only: it may contain an API key. */
	readonly href: string;
	/** As of its last answer to Version. */
	program: FullNodeProgram | undefined;
	readonly clock: Clock;
	readonly timeoutMs: number;
	/** A command has no due proof and no second try. So it obeys `Retry-After`, and repeats a call that times out. */
	isForCommand = false;
	/** True if another full node can take a call of this method now. failover.ts sets it. */
	hasAlternative: (method: Method) => boolean = () => false;
	readonly health: FullNodeHealth;
	readonly queue: CallQueue;
	readonly #readToken: () => Promise<string | undefined>;
	readonly #address: EndpointOptions;
	readonly #components: RpcComponents;
	#token: string | undefined;

	constructor(components: RpcComponents, options: EndpointOptions, timeoutMs: number) {
		const { url, version, token, readToken } = options;
		this.#components = components;
		this.clock = components.clock;
		const parsed = parseApiInfo(url, version);
		this.#address = { url, ...(version && { version }) };
		this.url = parsed.label;
		this.href = parsed.href;
		this.health = new FullNodeHealth(this.url, this.clock);
		this.queue = new CallQueue(this.clock);
		this.#token = token ?? parsed.token;
		this.#readToken = readToken ?? (async () => this.#token);
		this.timeoutMs = timeoutMs;
	}

	get token(): string | undefined {
		return this.#token;
	}

	openSocket(): ReturnType<Http['openSocket']> {
		return this.#components.http.openSocket(this.href.replace(/^http/, 'ws'), {
			headers: fullNodeHeaders(this.#token),
			maxPayload: HEAD_FRAME_BYTES,
			handshakeTimeout: limits.chainCallMs,
			perMessageDeflate: false,
		});
	}

	/** Rejects with the errors of the chain port, or with the signal's reason. */
	async call<T>(request: RpcRequest<T>, signal: AbortSignal): Promise<T> {
		const { clock, metrics } = this.#components;
		const { method, timeoutMs = this.timeoutMs } = request;
		const started = clock.now();
		const timeout = new AbortController();
		const cancel = clock.after(timeoutMs, () => timeout.abort(timedOut(this.url, method, timeoutMs)));
		try {
			const answer = await this.#exchange(request, AbortSignal.any([signal, timeout.signal]));
			metrics.observe('poster_chain_call_seconds', (clock.now() - started) / 1000, { method });
			return answer;
		} catch (error) {
			const reason = isPosterError(error) ? error.code : 'other';
			if (!request.isMeantToFail) metrics.count('poster_chain_call_failures_total', { method, reason });
			throw isPosterError(error, 'chain-permission') ? await this.renewToken(error) : error;
		} finally {
			cancel();
		}
	}

	/**
	 * Reloads the token for the next call and returns the error to throw. If the file is unreadable, the old token stays
	 * and the error also describes the file problem.
	 */
	async renewToken(refusal: PosterError): Promise<PosterError> {
		try {
			this.#token = await this.#readToken();
			return refusal;
		} catch (error) {
			if (!isPosterError(error)) throw error;
			const { message, advice } = error;
			return new PosterError(refusal.code, `${refusal.message}, and ${message}`, {
				cause: error,
				advice,
				meta: refusal.meta,
			});
		}
	}

	/** Switches to a changed token if `test` passes with it. Rejects if the file is unreadable or the test fails. */
	async adoptToken(test: (candidate: RpcEndpoint) => Promise<void>): Promise<void> {
		const token = await this.#readToken();
		if (token === undefined || token === this.#token) return;
		await test(new RpcEndpoint(this.#components, { ...this.#address, token }, this.timeoutMs));
		this.#token = token;
	}

	async #exchange<T>({ method, params, read, isOnce = false }: RpcRequest<T>, signal: AbortSignal): Promise<T> {
		const maxBytes = typeof read === 'function' ? limits.chainAnswerBytes : limits.chainBulkBytes;
		const request = { href: this.href, label: this.url, token: this.#token, method, params, maxBytes, isOnce };
		const body = await postToFullNode(this.#components.http, request, signal);
		if (method === 'Version') this.program = decodeResponse(body, method, programOf);
		if (typeof read === 'function') return decodeResponse(body, method, read);
		return raceSignal(this.#components.reader.readBulk(body, { method, ...read }) as Promise<T>, signal);
	}
}

/** Forest gives its agent from 0.33.4, and no older one follows a public network. Venus gives no agent or block delay. */
export function programOf(version: unknown): FullNodeProgram {
	const { Agent, BlockDelay } = (version ?? {}) as Record<string, unknown>;
	if (Agent === 'forest') return 'forest';
	return BlockDelay === undefined ? 'venus' : 'lotus';
}

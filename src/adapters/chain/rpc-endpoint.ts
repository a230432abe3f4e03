/**
 * JSON-RPC over HTTP to one full node, with limits on time, response size and concurrency. go-jsonrpc requires the
 * exact parameter count, so callers pass null for optional parameters.
 */

import { raceSignal } from 'race-signal';
import { assert, isPosterError, PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Metrics } from '../../ports/metrics.ts';
import { Semaphore } from '../../ports/semaphore.ts';
import type { BulkDecoder } from './bulk-decoder.ts';
import { parseApiInfo } from './endpoint-url.ts';
import { badResponse, badStatus, isConnectionLost, timedOut, unreachable } from './errors.ts';
import { type bulkReaders, decodeResponse, errorInResponse } from './responses.ts';

export interface EndpointOptions {
	/** A URL or Lotus API info. `token` overrides a token in it. */
	readonly url: string;
	/** A JWT. Without one, a full node grants at most read permission. */
	readonly token?: string;
	/** Reloads the token after a refusal, so that an operator can replace it without a restart. */
	readonly readToken?: () => Promise<string>;
}

export interface RpcComponents {
	readonly clock: Clock;
	readonly metrics: Metrics;
	readonly reader: BulkDecoder;
}

export interface RpcRequest<T> {
	/** Without the prefix `Filecoin.`. */
	readonly method: string;
	readonly params: readonly unknown[];
	readonly read: ((result: unknown) => T) | BulkRead;
	/** True for an RPC error that must not be retried on another full node. By default all are retried. */
	readonly isFinal?: (error: PosterError) => boolean;
}

/** A reader that a worker thread can run. The caller supplies the result type. */
export interface BulkRead {
	readonly reader: keyof typeof bulkReaders;
	readonly senders: readonly string[];
}

export class RpcEndpoint {
	/** Safe to log. */
	readonly url: string;
	/** For requests only: it may contain an API key. */
	readonly href: string;
	readonly #readToken: () => Promise<string | undefined>;
	readonly #components: RpcComponents;
	readonly #timeoutMs: number;
	readonly #permits = new Semaphore(limits.chainCalls);
	#token: string | undefined;
	#ids = 0;

	constructor(components: RpcComponents, { url, token, readToken }: EndpointOptions, timeoutMs: number) {
		this.#components = components;
		const parsed = parseApiInfo(url);
		this.url = parsed.label;
		this.href = parsed.href;
		this.#token = token ?? parsed.token;
		this.#readToken = readToken ?? (async () => this.#token);
		this.#timeoutMs = timeoutMs;
	}

	get token(): string | undefined {
		return this.#token;
	}

	/** Rejects with the errors of the chain port, or with the signal's reason. */
	async call<T>(request: RpcRequest<T>, signal: AbortSignal): Promise<T> {
		const { clock, metrics } = this.#components;
		const { method } = request;
		const started = clock.now();
		const timeout = new AbortController();
		const cancel = clock.after(this.#timeoutMs, () => timeout.abort(timedOut(this.url, method, this.#timeoutMs)));
		try {
			const answer = await this.#callQueued(request, AbortSignal.any([signal, timeout.signal]));
			metrics.observe('poster_chain_call_seconds', (clock.now() - started) / 1000, { method });
			return answer;
		} catch (error) {
			metrics.count('poster_chain_call_failures_total', {
				method,
				reason: isPosterError(error) ? error.code : 'other',
			});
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

	/** At most `limits.chainCalls` run at a time. */
	async #callQueued<T>(request: RpcRequest<T>, signal: AbortSignal): Promise<T> {
		if (this.#permits.queued >= limits.chainCallQueue) {
			throw new PosterError('chain-timeout', `${this.#permits.queued} calls are already queued for ${this.url}`, {
				advice: 'The full node cannot keep up. Check its load, or give this node a dedicated one.',
				meta: { url: this.url, method: request.method },
			});
		}
		const release = await this.#permits.acquire(signal);
		try {
			return await this.#exchange(request, signal);
		} finally {
			release();
		}
	}

	async #exchange<T>({ method, params, read }: RpcRequest<T>, signal: AbortSignal): Promise<T> {
		const id = ++this.#ids;
		const body = JSON.stringify({ jsonrpc: '2.0', id, method: `Filecoin.${method}`, params });
		const bulk = typeof read !== 'function';
		const response = await this.#post(body, method, signal);
		const bytes = await this.#readBody(
			response,
			method,
			bulk ? limits.chainBulkBytes : limits.chainAnswerBytes,
			signal,
		);
		if (response.status === 401 || response.status === 403) throw badStatus(this.url, response.status);
		// A proxy's error page can have any status.
		if (response.headers.get('content-type')?.startsWith('text/html'))
			throw unreachable(this.url, new Error('the server returned a web page'));
		if (response.status !== 200) throw errorInResponse(bytes, method) ?? badStatus(this.url, response.status);
		if (typeof read === 'function') return decodeResponse(bytes, { id, method, read });
		const answer = this.#components.reader.readBulk(bytes, { id, method, ...read });
		return raceSignal(answer as Promise<T>, signal);
	}

	/**
	 * Retries once if the connection closes before the response starts, because a server may close an idle connection
	 * just as the request is sent. This is safe: every call of this adapter is idempotent.
	 */
	async #post(body: string, method: string, signal: AbortSignal): Promise<Response> {
		const headers: Record<string, string> = { 'content-type': 'application/json' };
		if (this.#token !== undefined) headers['authorization'] = `Bearer ${this.#token}`;
		// Following a redirect could leak the token.
		const send = (): Promise<Response> =>
			fetch(this.href, { method: 'POST', headers, body, signal, redirect: 'error' });
		try {
			return await send().catch((error: unknown) => {
				if (!isConnectionLost(error)) throw error;
				return send();
			});
		} catch (error) {
			throw this.#transportError(error, method, signal);
		}
	}

	async #readBody(
		response: Response,
		method: string,
		maxBytes: number,
		signal: AbortSignal,
	): Promise<Uint8Array<ArrayBuffer>> {
		const chunks: Uint8Array[] = [];
		let length = 0;
		try {
			for await (const chunk of response.body ?? []) {
				length += chunk.length;
				if (length > maxBytes) throw badResponse(method, `it has more than ${maxBytes} bytes`);
				chunks.push(chunk);
			}
		} catch (error) {
			throw isPosterError(error, 'chain-bad-answer') ? error : this.#transportError(error, method, signal);
		}
		return concat(chunks, length);
	}

	#transportError(error: unknown, method: string, signal: AbortSignal): unknown {
		if (signal.aborted) return signal.reason;
		assert(error instanceof Error, `fetch of ${method} rejects with an error`);
		return unreachable(this.url, error);
	}
}

function concat(chunks: readonly Uint8Array[], length: number): Uint8Array<ArrayBuffer> {
	const bytes = new Uint8Array(length);
	let offset = 0;
	for (const chunk of chunks) {
		bytes.set(chunk, offset);
		offset += chunk.length;
	}
	return bytes;
}

/**
 * One full node over HTTP: JSON-RPC calls with a token, each bounded in time, size of the answer and number at once.
 * Transport facts: go-jsonrpc; the parameter count must match exactly, trailing optional ones are sent as null.
 */
import { assert, isPosterError, PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Metrics } from '../../ports/metrics.ts';
import { Semaphore } from '../../ports/semaphore.ts';
import { unlessAborted } from '../../ports/unless-aborted.ts';
import type { AnswerReader } from './answer-reader.ts';
import { type bulkReaders, errorAnswer, readAnswer } from './answers.ts';
import { ENDPOINT_FORMAT, parseEndpoint } from './endpoint-url.ts';
import { badAnswer, badStatus, isConnectionLost, timedOut, unreachable } from './errors.ts';

export interface EndpointOptions {
	/** `http://host:port/rpc/v1`, https, or without the path. */
	readonly url: string;
	/** JWT; without one a node grants read permission at most. */
	readonly token?: string;
	/** Reads it anew after a refusal: tokens expire, and are replaced while we run. */
	readonly readToken?: () => Promise<string>;
}

export interface RpcComponents {
	readonly clock: Clock;
	readonly metrics: Metrics;
	readonly reader: AnswerReader;
}

export interface RpcRequest<T> {
	/** Without the prefix `Filecoin.`. */
	readonly method: string;
	readonly params: readonly unknown[];
	readonly read: ((result: unknown) => T) | BulkRead;
	/** True for an error of the node after which no other one is asked. Default: all are. */
	readonly isFinal?: (error: PosterError) => boolean;
}

/** Names a reader that a worker thread can run; the caller knows its type. */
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
	readonly #turns = new Semaphore(limits.chainCalls);
	#token: string | undefined;
	#ids = 0;

	constructor(components: RpcComponents, { url, token, readToken }: EndpointOptions, timeoutMs: number) {
		this.#components = components;
		const parsed = parseEndpoint(url);
		if (parsed === undefined) throw new PosterError('config-invalid', `full node: expected ${ENDPOINT_FORMAT}`);
		this.url = parsed.label;
		this.href = parsed.href;
		this.#token = token;
		this.#readToken = readToken ?? (async () => token);
		this.#timeoutMs = timeoutMs;
	}

	/** As it was read last. */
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
			const answer = await this.#callInTurn(request, AbortSignal.any([signal, timeout.signal]));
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
	 * For the next call. A file that cannot be read leaves the old one: the refusal then says what is wrong with the file, as
	 * a new token may be in it already.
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
	async #callInTurn<T>(request: RpcRequest<T>, signal: AbortSignal): Promise<T> {
		if (this.#turns.queued >= limits.chainCallQueue) {
			throw new PosterError('chain-timeout', `${this.#turns.queued} calls wait for ${this.url} already`, {
				advice:
					'The full node is too slow for what is asked of it: look at its load, or give this node one of its own.',
				meta: { url: this.url, method: request.method },
			});
		}
		const giveBack = await this.#turns.take(signal);
		try {
			return await this.#exchange(request, signal);
		} finally {
			giveBack();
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
		// What a proxy shows instead of a full node that is away comes with any status.
		if (response.headers.get('content-type')?.startsWith('text/html'))
			throw unreachable(this.url, new Error('a web page'));
		if (response.status !== 200) throw errorAnswer(bytes, method) ?? badStatus(this.url, response.status);
		if (typeof read === 'function') return readAnswer(bytes, { id, method, read });
		const answer = this.#components.reader.readBulk(bytes, { id, method, ...read });
		return unlessAborted(answer as Promise<T>, signal);
	}

	/**
	 * Sends it a second time when the connection ends before an answer begins: a server may close an idle one just as the
	 * request goes out. It may have been read all the same, and no call of this adapter does more when it is made twice:
	 * they read, sign the same message, or push the same bytes.
	 */
	async #post(body: string, method: string, signal: AbortSignal): Promise<Response> {
		const headers: Record<string, string> = { 'content-type': 'application/json' };
		if (this.#token !== undefined) headers['authorization'] = `Bearer ${this.#token}`;
		// A redirect would carry the token elsewhere.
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
				if (length > maxBytes) throw badAnswer(method, `it has more than ${maxBytes} bytes`);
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

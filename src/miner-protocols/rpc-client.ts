/** Calls the go-jsonrpc server of a miner program. */
import type { z } from 'zod';
import { PosterError } from '../domain/errors.ts';
import { limits } from '../domain/limits.ts';
import { failureOf } from '../internet/connections.ts';
import { bearer, METHOD_NOT_FOUND, parseRpcMessage, post, rpcCall } from '../io/chain/rpc/json-rpc.ts';
import { type Http, type Post, type Posted, ResponseTooLarge } from '../ports/http.ts';
import { safeText } from '../text/safe-text.ts';
import { MINER_API, type RpcApi } from './miner-api.ts';

export interface RpcTarget {
	readonly href: string;
	/** Safe to log. */
	readonly label: string;
	readonly token?: string | undefined;
}

type Poster = Pick<Http, 'post'>;

export class RpcClient {
	readonly label: string;
	/** The addresses of this machine and of the server in the last call. */
	localAddress: string | undefined;
	remoteAddress: string | undefined;
	readonly http: Poster;
	readonly #target: RpcTarget;
	readonly #api: RpcApi;

	constructor(target: RpcTarget, http: Poster = { post }, api: RpcApi = MINER_API) {
		this.label = target.label;
		this.http = http;
		this.#target = target;
		this.#api = api;
	}

	/** A reload can renew the target's token. */
	get headers(): Readonly<Record<string, string>> {
		return bearer(this.#target.token);
	}

	/** A client with the same token, for the machine of the cluster that serves this URL. */
	on(url: string): RpcClient {
		const href = `${new URL(url).origin}/rpc/v0`;
		return new RpcClient({ href, label: href, token: this.#target.token }, this.http, this.#api);
	}

	/** Rejects `adapter-unreachable`, `adapter-token`, `adapter-protocol`, or `adapter-rpc` if the method failed. */
	async call<T>(method: string, params: readonly unknown[], schema: z.ZodType<T>, signal: AbortSignal): Promise<T> {
		return this.decode(method, await this.send(method, params, signal), schema);
	}

	/** Returns the response undecoded. */
	async send(method: string, params: readonly unknown[], signal: AbortSignal, maxBytes?: number): Promise<string> {
		const json = rpcCall(`${this.#api.namespace}.${method}`, params);
		const posted = await postJson({ url: this.#target.href, headers: this.headers, json, maxBytes }, signal, this.http);
		this.localAddress = posted.localAddress;
		this.remoteAddress = posted.remoteAddress;
		if (posted.status === 401 || posted.status === 403) throw this.#badToken('refused the token');
		return posted.body.toString();
	}

	decode<T>(method: string, text: string, schema: z.ZodType<T>): T {
		const envelope = parseRpcMessage(text);
		const error = envelope?.error;
		if (error?.message.startsWith('missing permission')) throw this.#badToken(`needs an admin token for ${method}`);
		if (error && error.code !== METHOD_NOT_FOUND) {
			throw new PosterError('adapter-rpc', `${method} failed at ${this.label}: ${safeText(error.message)}`, {
				advice: "Check that program's log.",
			});
		}
		const result = schema.safeParse(envelope?.result);
		if (envelope !== undefined && !error && result.success) return result.data;
		const problem = error ? 'has no method' : 'sent an invalid response to';
		throw new PosterError('adapter-protocol', `${this.label} ${problem} ${method}`, {
			advice: this.#api.wrongServerAdvice,
		});
	}

	#badToken(problem: string): PosterError {
		return new PosterError('adapter-token', `${this.label} ${problem}`, { advice: this.#api.tokenAdvice });
	}
}

/** Rejects with `adapter-unreachable`, the signal's reason, or `adapter-protocol` if the response is too large. */
export async function postJson(
	options: Omit<Post, 'maxBytes'> & { readonly maxBytes?: number | undefined },
	signal: AbortSignal,
	http: Poster = { post },
): Promise<Posted> {
	const { maxBytes = limits.adapterMessageBytes, timeoutMs = limits.adapterCallMs } = options;
	try {
		return await http.post({ ...options, maxBytes, timeoutMs }, signal);
	} catch (error) {
		signal.throwIfAborted();
		const { origin } = new URL(options.url);
		if (error instanceof ResponseTooLarge)
			throw new PosterError('adapter-protocol', `${origin} has answered, but ${error.message}`, {
				cause: error,
				advice: 'Check that this is the address of your miner software.',
			});
		throw new PosterError('adapter-unreachable', `cannot reach ${origin}: ${safeText(failureOf(error as Error))}`, {
			advice: 'Check that your miner software is running and listens on this address.',
		});
	}
}

/** Calls a go-jsonrpc server: lotus-miner, Curio or a Damocles manager. */
import { z } from 'zod';
import { parseJson } from '../codec/json-read.ts';
import { PosterError } from '../domain/errors.ts';
import { safeText } from '../domain/safe-text.ts';
import { postJson } from './http.ts';

export interface RpcTarget {
	readonly href: string;
	/** Safe to log. */
	readonly label: string;
	readonly token?: string | undefined;
}

const ENVELOPE = z.object({
	result: z.unknown().optional(),
	error: z.object({ code: z.number(), message: z.string() }).nullish(),
});
export const METHOD_NOT_FOUND = -32601;
const WRONG_SERVER = {
	Filecoin: "Check that this is the miner's API (MINER_API_INFO, usually port 2345) and not the full node's.",
	Venus: 'Check that this is a damocles-manager (usually port 1789) that runs with --poster --worker-prover.',
};

export class RpcClient {
	readonly label: string;
	readonly headers: Readonly<Record<string, string>>;
	/** This machine's address in the last call. */
	localAddress: string | undefined;
	readonly #href: string;
	readonly #namespace: keyof typeof WRONG_SERVER;

	constructor({ href, label, token }: RpcTarget, namespace: keyof typeof WRONG_SERVER = 'Filecoin') {
		this.label = label;
		this.headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
		this.#href = href;
		this.#namespace = namespace;
	}

	/** Rejects `adapter-unreachable`, `adapter-token`, `adapter-protocol`, or `adapter-rpc` if the method failed. */
	async call<T>(method: string, params: readonly unknown[], schema: z.ZodType<T>, signal: AbortSignal): Promise<T> {
		return this.decode(method, await this.send(method, params, signal), schema);
	}

	/** Returns the response undecoded. */
	async send(method: string, params: readonly unknown[], signal: AbortSignal, maxBytes?: number): Promise<string> {
		const json = { jsonrpc: '2.0', id: 1, method: `${this.#namespace}.${method}`, params };
		const posted = await postJson({ url: this.#href, headers: this.headers, json, maxBytes }, signal);
		this.localAddress = posted.localAddress;
		if (posted.status === 401 || posted.status === 403) throw this.#badToken('refused the token');
		return posted.body.toString();
	}

	decode<T>(method: string, text: string, schema: z.ZodType<T>): T {
		const envelope = ENVELOPE.safeParse(parseJson(text)).data;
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
			advice: WRONG_SERVER[this.#namespace],
		});
	}

	#badToken(problem: string): PosterError {
		return new PosterError('adapter-token', `${this.label} ${problem}`, {
			advice:
				'Use the output of `lotus-miner auth api-info --perm admin`, or set storage.curio_secret_file for Curio. Then restart this node.',
		});
	}
}

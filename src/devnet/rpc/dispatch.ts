/**
 * JSON-RPC dispatch, matching go-jsonrpc. Unknown methods, bad parameters and bad JSON get HTTP status 500. Method
 * errors get 200. A request without an ID gets no response.
 */
import { isPosterError } from '../../domain/errors.ts';
import type { Log } from '../../ports/log.ts';
import { RpcError, rpcCode } from '../rpc-error.ts';
import type { Caller, MethodTable } from './method.ts';
import { decodeParams } from './params.ts';

/** Calls per JSON-RPC batch. */
export const DEVNET_BATCH_CALLS = 64;

export interface RpcResponse {
	readonly status: number;
	/** Undefined for an empty body. */
	readonly body: object | undefined;
}

export interface RpcRequest {
	readonly id: string | number | null;
	readonly method: string;
	readonly params: unknown;
}

const NO_RESPONSE: RpcResponse = { status: 200, body: undefined };

export function parseRequest(value: unknown): RpcRequest {
	const { id, method, params } = (typeof value === 'object' && value !== null ? value : {}) as Record<string, unknown>;
	return {
		id: typeof id === 'string' || typeof id === 'number' ? id : null,
		method: typeof method === 'string' ? method : '',
		params,
	};
}

export class Dispatcher {
	readonly #methods: MethodTable;
	readonly #log: Log;
	readonly #hides: (method: string) => boolean;

	/** Method names include their namespace, e.g. `Filecoin.ChainHead`. */
	constructor(methods: MethodTable, log: Log, hides = (_method: string): boolean => false) {
		this.#hides = hides;
		this.#methods = methods;
		this.#log = log;
	}

	/** Handles an HTTP body with one request or a batch. */
	async body(text: string, caller: Caller): Promise<RpcResponse> {
		if (text.trim() === '') return failed(400, null, new RpcError('Invalid request', rpcCode.invalidRequest));
		let value: unknown;
		try {
			value = JSON.parse(text);
		} catch (error) {
			this.#log.debug({ error }, 'a request is not JSON');
			return failed(500, null, new RpcError('Parse error', rpcCode.parse));
		}
		if (!Array.isArray(value)) return this.request(parseRequest(value), caller);
		if (value.length === 0 || value.length > DEVNET_BATCH_CALLS) {
			return failed(400, null, new RpcError('Invalid request', rpcCode.invalidRequest));
		}
		const answers = await Promise.all(value.map((one) => this.request(parseRequest(one), caller)));
		return { status: 200, body: answers.map(({ body }) => body).filter((body) => body !== undefined) };
	}

	async request({ id, method, params }: RpcRequest, caller: Caller): Promise<RpcResponse> {
		try {
			const found = Object.hasOwn(this.#methods, method) && !this.#hides(method) ? this.#methods[method] : undefined;
			if (found === undefined) throw new RpcError(`method '${method}' not found`, rpcCode.methodNotFound);
			const args = decodeParams(method, found.params, params);
			if (!caller.permissions.has(found.permission)) {
				const name = method.slice(method.indexOf('.') + 1);
				throw new RpcError(`missing permission to invoke '${name}' (need '${found.permission}')`);
			}
			const result = await found.call(caller, args);
			return id === null ? NO_RESPONSE : { status: 200, body: { id, jsonrpc: '2.0', result: result ?? null } };
		} catch (error) {
			const rpcError = this.#asRpcError(error, method);
			return id === null ? NO_RESPONSE : failed(rpcError.code < 0 ? 500 : 200, id, rpcError);
		}
	}

	/** Expected errors go to the caller. Unexpected ones are logged and reported without details. */
	#asRpcError(error: unknown, method: string): RpcError {
		if (error instanceof RpcError) return error;
		if (isPosterError(error)) return new RpcError(error.message);
		this.#log.error({ error, method }, 'internal error in an RPC call');
		return new RpcError('internal error');
	}
}

function failed(status: number, id: RpcRequest['id'], { code, message, data }: RpcError): RpcResponse {
	const error = data === undefined ? { code, message } : { code, message, data };
	return { status, body: { error, id, jsonrpc: '2.0' } };
}

/** JSON-RPC errors. Their codes and texts match Lotus's. */

/** go-jsonrpc and Lotus `api/api_errors.go`. */
export const rpcCode = {
	generic: 1,
	executionReverted: 3,
	parse: -32700,
	invalidRequest: -32600,
	methodNotFound: -32601,
	invalidParams: -32602,
} as const;

export class RpcError extends Error {
	override readonly name = 'RpcError';
	readonly code: number;
	readonly data: string | undefined;

	constructor(message: string, code: number = rpcCode.generic, data?: string) {
		super(message);
		this.code = code;
		this.data = data;
	}
}

/** Wraps an error as Lotus does: it adds a prefix and resets the code to the generic one. */
export function wrapped(prefix: string, error: unknown): unknown {
	return error instanceof RpcError ? new RpcError(`${prefix}: ${error.message}`) : error;
}

/** Answers JSON-RPC calls with the status and error codes of go-jsonrpc. Every method needs admin permission. */

import type { IncomingMessage } from 'node:http';
import { z } from 'zod';
import { parseJson } from '../../../../codec/json-read.ts';
import { limits } from '../../../../domain/limits.ts';
import { METHOD_NOT_FOUND } from '../../../../io/chain/rpc/json-rpc.ts';
import type { Reply } from '../../../../miner-protocols/http.ts';
import { readAll, UNCHECKED_REQUEST_BYTES } from '../../../../miner-protocols/input.ts';
import { errorText } from '../../../../miner-protocols/ports.ts';
import { safeText } from '../../../../text/safe-text.ts';

/** Keyed by name, without `Filecoin.`. */
export type Methods = Readonly<Record<string, (params: unknown, signal: AbortSignal) => unknown>>;

const CALL = z.object({
	id: z.union([z.number(), z.string()]).nullish(),
	method: z.string().max(128),
	params: z.unknown().optional(),
});
const PARSE_ERROR = -32700;
const INVALID_REQUEST = -32600;
const METHOD_FAILED = 1;

export async function answerRpc(
	request: IncomingMessage,
	permissions: readonly string[],
	methods: Methods,
	signal: AbortSignal,
	maxBytes: number = permissions.includes('admin') ? limits.adapterMessageBytes : UNCHECKED_REQUEST_BYTES,
): Promise<Reply> {
	const body = await readAll(request, maxBytes);
	if (body === undefined) {
		return failure(500, null, PARSE_ERROR, `request bigger than maximum ${maxBytes} allowed`);
	}
	const json = parseJson(body.toString());
	if (json === undefined) return failure(500, null, PARSE_ERROR, 'Parse error');
	const call = CALL.safeParse(json);
	if (!call.success) return failure(400, null, INVALID_REQUEST, 'Invalid request');
	const { id = null, method, params } = call.data;
	const [name, run] = Object.entries(methods).find(([key]) => method === `Filecoin.${key}`) ?? [];
	if (run === undefined) return failure(500, id, METHOD_NOT_FOUND, `method '${safeText(method)}' not found`);
	if (!permissions.includes('admin')) {
		return failure(200, id, METHOD_FAILED, `missing permission to invoke '${name}' (need 'admin')`);
	}
	try {
		return { status: 200, json: { id, jsonrpc: '2.0', result: (await run(params, signal)) ?? null } };
	} catch (error) {
		return failure(200, id, METHOD_FAILED, errorText(error));
	}
}

function failure(status: number, id: unknown, code: number, message: string): Reply {
	return { status, json: { id, jsonrpc: '2.0', error: { code, message } } };
}

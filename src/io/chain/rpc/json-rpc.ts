/** The JSON-RPC transport to full nodes, lotus-miner, Curio, Damocles and the devnet. Each client maps its own errors. */
import { type IncomingMessage, request as plainRequest } from 'node:http';
import { request as secureRequest } from 'node:https';
import { raceSignal } from 'race-signal';
import { type ClientOptions, WebSocket } from 'ws';
import { z } from 'zod';
import { parseJson } from '../../../codec/json-read.ts';
import { routeTo, withProxy } from '../../../internet/connections.ts';
import { type Post, type Posted, ResponseTooLarge, ResponseTooLate } from '../../../ports/http.ts';

/** Each HTTP request and each WebSocket carries one call. */
export const CALL_ID = 1;
export const METHOD_NOT_FOUND = -32601;
export const INVALID_PARAMS = -32602;

/** A response, or a notification on a WebSocket. */
const MESSAGE = z
	.object({
		id: z.unknown(),
		result: z.unknown(),
		error: z.object({ code: z.number(), message: z.string() }).nullable(),
		method: z.string(),
		params: z.array(z.unknown()).nullable(),
	})
	.partial();

/** go-jsonrpc requires the exact parameter count, so callers pass null for optional parameters. */
export function rpcCall(method: string, params: readonly unknown[]): object {
	return { jsonrpc: '2.0', id: CALL_ID, method, params };
}

/** Returns undefined unless the text is a JSON-RPC message. */
export function parseRpcMessage(text: string): z.infer<typeof MESSAGE> | undefined {
	return MESSAGE.safeParse(parseJson(text)).data;
}

export function bearer(token: string | undefined): Record<string, string> {
	return token === undefined ? {} : { authorization: `Bearer ${token}` };
}

/**
 * Implements `Http.post`. It follows no redirect, which could leak the token. It avoids
 * `fetch`, which gives up on a response after five minutes, sooner than a proof may finish.
 */
export async function post(options: Post, signal: AbortSignal): Promise<Posted> {
	const { timeoutMs } = options;
	if (timeoutMs === undefined) return exchange(options, signal);
	const late = AbortSignal.timeout(timeoutMs);
	return exchange(options, AbortSignal.any([signal, late])).catch((error: unknown) => {
		throw late.aborted ? new ResponseTooLate(timeoutMs) : error;
	});
}

async function exchange(options: Post, signal: AbortSignal): Promise<Posted> {
	// Node's agent ignores the signal while it waits for a proxy's tunnel.
	const response = await raceSignal(send(options, signal), signal);
	const { localAddress, remoteAddress } = response.socket;
	const chunks: Buffer[] = [];
	let length = 0;
	for await (const chunk of response as AsyncIterable<Buffer>) {
		length += chunk.length;
		if (length > options.maxBytes) throw new ResponseTooLarge(`the response exceeds ${options.maxBytes} bytes`);
		chunks.push(chunk);
	}
	const { statusCode: status = 0, headers } = response;
	return {
		status,
		type: headers['content-type'] ?? '',
		location: headers.location,
		retryAfter: headers['retry-after'],
		body: Buffer.concat(chunks),
		localAddress,
		remoteAddress,
	};
}

function send(options: Post, signal: AbortSignal): Promise<IncomingMessage> {
	const headers = { ...options.headers, 'content-type': 'application/json', 'user-agent': 'poster-node' };
	const open = /^https:/i.test(options.url) ? secureRequest : plainRequest;
	return new Promise((resolve, reject) => {
		const { agent, proxy } = routeTo(options.url, options.mayUseProxy === true);
		let isAnswered = false;
		const request = open(options.url, { method: options.method ?? 'POST', headers, agent, signal }, (response) => {
			isAnswered = true;
			resolve(response);
		});
		request.on('error', (error: NodeJS.ErrnoException) => {
			// A server may close an idle connection just as the request is sent.
			const wasIdle = request.reusedSocket && !isAnswered && ['ECONNRESET', 'EPIPE'].includes(error.code ?? '');
			if (wasIdle && !options.isOnce) resolve(send(options, signal));
			else reject(withProxy(error, proxy));
		});
		request.end(JSON.stringify(options.json));
	});
}

export function openSocket(url: string, options: ClientOptions): WebSocket {
	return new WebSocket(url, { ...options, agent: routeTo(url).agent });
}

/** The adapters' HTTP listener and client. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, request as plainRequest } from 'node:http';
import { request as secureRequest } from 'node:https';
import type { AddressInfo } from 'node:net';
import { PosterError } from '../domain/errors.ts';
import { limits } from '../domain/limits.ts';
import { readAll } from './input.ts';
import { listenError, parseListen } from './listen.ts';
import { errorText } from './ports.ts';

export type Reply = { readonly status: number } & (
	| { readonly json: unknown }
	| { readonly text: string }
	| { readonly bytes: Uint8Array }
);
/** The signal aborts when the caller disconnects. */
export type Handler = (request: IncomingMessage, signal: AbortSignal) => Promise<Reply>;

export const NOT_FOUND: Reply = { status: 404, text: '404 page not found' };

export interface Listener {
	readonly host: string;
	readonly port: number;
	/** Drops open connections. Lotus tries another worker only after a connection error. */
	close(): Promise<void>;
}

/** `option` is the config key of the address. Rejects `port-in-use`, `config-invalid`. */
export async function serveHttp(option: string, address: string, handle: Handler): Promise<Listener> {
	const timeouts = { requestTimeout: limits.compatCallMs, keepAliveTimeout: limits.compatIdleMs };
	// TCP keep-alive detects a caller whose machine went down during a proof.
	const keepAlive = { keepAlive: true, keepAliveInitialDelay: limits.compatCallMs };
	const server = createServer({ ...timeouts, ...keepAlive }, (request, response) => {
		const left = new AbortController();
		response.once('close', () => left.abort(new Error('the caller disconnected')));
		void handle(request, left.signal)
			.catch((error: unknown): Reply => ({ status: 500, text: errorText(error) }))
			.then((reply) => {
				const [type, body] = encode(reply);
				response.writeHead(reply.status, { 'content-type': type, 'content-length': body.length }).end(body);
			});
	});
	server.maxConnections = limits.compatConnections;
	await once(server.listen(parseListen(address)), 'listening').catch((error: unknown) => {
		throw listenError(option, address, error);
	});
	const { address: host, port } = server.address() as AddressInfo;
	const close = (): Promise<void> => new Promise((resolve) => server.close(() => resolve()).closeAllConnections());
	return { host, port, close };
}

function encode(reply: Reply): [type: string, body: Uint8Array] {
	if ('bytes' in reply) return ['application/octet-stream', reply.bytes];
	if ('text' in reply) return ['text/plain; charset=utf-8', Buffer.from(`${reply.text}\n`)];
	return ['application/json', Buffer.from(`${JSON.stringify(reply.json)}\n`)];
}

export interface Post {
	readonly url: string;
	readonly headers: Readonly<Record<string, string>>;
	readonly json: unknown;
	readonly maxBytes?: number | undefined;
	readonly timeoutMs?: number;
}

export interface Posted {
	readonly status: number;
	readonly body: Buffer;
	/** This machine's address on the route to the server. */
	readonly localAddress: string | undefined;
}

/**
 * Rejects with `adapter-unreachable` or the signal's reason. This avoids `fetch`, which gives up on a response after
 * five minutes, sooner than a proof may finish.
 */
export async function postJson(post: Post, signal: AbortSignal): Promise<Posted> {
	const { maxBytes = limits.compatMessageBytes, timeoutMs = limits.compatCallMs } = post;
	const url = new URL(post.url);
	const timeout = AbortSignal.timeout(timeoutMs);
	const headers = { ...post.headers, 'content-type': 'application/json' };
	try {
		const response = await new Promise<IncomingMessage>((resolve, reject) => {
			const send = url.protocol === 'https:' ? secureRequest : plainRequest;
			send(url, { method: 'POST', headers, signal: AbortSignal.any([signal, timeout]) }, resolve)
				.on('error', reject)
				.end(JSON.stringify(post.json));
		});
		const { localAddress } = response.socket;
		const body = await readAll(response, maxBytes);
		if (body !== undefined) return { status: response.statusCode ?? 0, body, localAddress };
		response.destroy();
		throw new Error(`the response exceeds ${maxBytes} bytes`);
	} catch (error) {
		signal.throwIfAborted();
		const cause: unknown = error instanceof AggregateError ? error.errors[0] : error;
		const reason = timeout.aborted ? `no response in ${timeoutMs / 1000} s` : errorText(cause);
		throw new PosterError('adapter-unreachable', `cannot reach ${url.origin}: ${reason}`, {
			advice: 'Check that the program is running and listens on this address.',
		});
	}
}

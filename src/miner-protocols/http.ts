/** The adapters' HTTP handlers. */

import type { IncomingMessage } from 'node:http';
import type { HttpBindings } from '@hono/node-server';
import { Hono } from 'hono';
import { limits } from '../domain/limits.ts';
import type { Http, Listener, ListenerLimits } from '../ports/http.ts';
import { errorText } from './ports.ts';

/** Connections per listener. A Lotus worker reads 32 sectors at once by default. */
const ADAPTER_CONNECTIONS = 1024;
/** Go closes idle connections after 90 s. Closing one earlier could race with a request, which Go does not repeat. */
const ADAPTER_IDLE_MS = 120_000;

export type Reply = { readonly status: number } & (
	| { readonly json: unknown }
	| { readonly text: string }
	| { readonly bytes: Uint8Array }
);
/** The signal aborts when the caller disconnects. */
export type Handler = (request: IncomingMessage, signal: AbortSignal) => Promise<Reply>;

export const NOT_FOUND: Reply = { status: 404, text: '404 page not found' };

const ADAPTER_LIMITS: ListenerLimits = {
	requestTimeout: limits.adapterCallMs,
	keepAliveTimeout: ADAPTER_IDLE_MS,
	// TCP keep-alive detects a caller whose machine went down during a proof.
	keepAlive: true,
	keepAliveInitialDelay: limits.adapterCallMs,
	maxConnections: ADAPTER_CONNECTIONS,
};

/** `option` is the config key of the address. Rejects `port-in-use`, `config-invalid`. */
export function serveHttp(
	{ listen }: Pick<Http, 'listen'>,
	option: string,
	address: string,
	handle: Handler,
): Promise<Listener> {
	const app = new Hono().all('*', async (context) => {
		const { incoming, outgoing } = context.env as HttpBindings;
		const disconnected = new AbortController();
		outgoing.once('close', () => disconnected.abort(new Error('the caller disconnected')));
		const reply = await handle(incoming, disconnected.signal).catch((error: unknown) => ({
			status: 500,
			text: errorText(error),
		}));
		const [type, body] = encode(reply);
		const headers = { 'content-type': type, 'content-length': String(body.length) };
		return new Response(body as BodyInit, { status: reply.status, headers });
	});
	return listen(app, option, address, ADAPTER_LIMITS);
}

function encode(reply: Reply): [type: string, body: Uint8Array] {
	if ('bytes' in reply) return ['application/octet-stream', reply.bytes];
	if ('text' in reply) return ['text/plain; charset=utf-8', Buffer.from(`${reply.text}\n`)];
	return ['application/json', Buffer.from(`${JSON.stringify(reply.json)}\n`)];
}

/** The HTTP listener of the control API, the dashboard, the metrics and the adapters. */
import { once } from 'node:events';
import { createServer, type ServerOptions } from 'node:http';
import type { AddressInfo } from 'node:net';
import { getRequestListener } from '@hono/node-server';
import type { Hono } from 'hono';
import { limits } from '../domain/limits.ts';
import { listenError, parseListen } from './listen.ts';

export interface Listener extends AsyncDisposable {
	/** The bound IP address. */
	readonly host: string;
	readonly port: number;
	/** Idempotent. Drops open connections, because Lotus tries another worker only after a connection error. */
	close(): Promise<void>;
}

export type ListenerLimits = ServerOptions & { readonly maxConnections: number };

const CONTROL_LIMITS: ListenerLimits = {
	connectionsCheckingInterval: 5_000,
	requestTimeout: limits.controlRequestMs,
	headersTimeout: limits.controlRequestMs,
	// Let clients close idle connections first. Closing here could race with a new request.
	keepAliveTimeout: limits.controlIdleMs,
	maxConnections: limits.controlConnections,
};

/** `option` is the config key that holds the address. Rejects `port-in-use`, `config-invalid`. */
export async function listen(
	app: Pick<Hono, 'fetch'>,
	option: string,
	address: string,
	{ maxConnections, ...options }: ListenerLimits = CONTROL_LIMITS,
): Promise<Listener> {
	// The handler answers its own errors, so its promise never rejects.
	const handle = getRequestListener(app.fetch, { overrideGlobalObjects: false });
	const server = createServer(options, (request, response) => void handle(request, response));
	server.maxConnections = maxConnections;
	await once(server.listen(parseListen(address)), 'listening').catch((error: unknown) => {
		throw listenError(option, address, error);
	});
	const { address: host, port } = server.address() as AddressInfo;
	const close = (): Promise<void> => new Promise((resolve) => server.close(() => resolve()).closeAllConnections());
	return { host, port, close, [Symbol.asyncDispose]: close };
}

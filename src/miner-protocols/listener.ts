/** The HTTP listener of the control API, the dashboard, the metrics and the adapters. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { getRequestListener } from '@hono/node-server';
import type { Hono } from 'hono';
import { limits } from '../domain/limits.ts';
import { createClock } from '../io/observe/clock.ts';
import type { Listener, ListenerLimits } from '../ports/http.ts';
import { listenError, parseListen } from './listen.ts';
import { OpenCalls } from './open-calls.ts';

/** Time allowed to receive a whole control request. */
const CONTROL_REQUEST_MS = 10_000;
/**
 * Idle timeout of a control connection. It exceeds client keep-alive times, so the server does not close a connection
 * as a request arrives.
 */
export const CONTROL_IDLE_MS = 600_000;

const CONTROL_LIMITS: ListenerLimits = {
	connectionsCheckingInterval: 5_000,
	requestTimeout: CONTROL_REQUEST_MS,
	headersTimeout: CONTROL_REQUEST_MS,
	// Let clients close idle connections first. Closing here could race with a new request.
	keepAliveTimeout: CONTROL_IDLE_MS,
	maxConnections: limits.controlConnections,
};

/** Implements `Http.listen`. */
export async function listen(
	app: Pick<Hono, 'fetch'>,
	option: string,
	address: string,
	{ maxConnections, ...options }: ListenerLimits = CONTROL_LIMITS,
): Promise<Listener> {
	// The handler answers its own errors, so its promise never rejects.
	const handle = getRequestListener(app.fetch, { overrideGlobalObjects: false });
	const posts = new OpenCalls();
	const server = createServer(options, (request, response) => {
		if (request.method === 'POST') posts.add(once(response, 'close'));
		void handle(request, response);
	});
	server.maxConnections = maxConnections;
	await once(server.listen(parseListen(address)), 'listening').catch((error: unknown) => {
		throw listenError(option, address, error);
	});
	const { address: host, port } = server.address() as AddressInfo;
	const close = async (): Promise<void> => {
		const closed = new Promise((resolve) => server.close(resolve));
		await posts.finish(createClock());
		server.closeAllConnections();
		await closed;
	};
	return { host, port, close, [Symbol.asyncDispose]: close };
}

/** The listeners besides the control API. They may face a network, so each has its own read-only routes. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { getRequestListener } from '@hono/node-server';
import { Hono } from 'hono';
import { listenError, parseListen } from '../../../compat/listen.ts';
import { limits } from '../../../domain/limits.ts';

export interface Listener extends AsyncDisposable {
	readonly host: string;
	readonly port: number;
}

/** `option` is the config key that holds the address. Rejects `port-in-use`, `config-invalid`. */
export async function serve(app: Hono, address: string, option: string): Promise<Listener> {
	const handle = getRequestListener(app.fetch, { overrideGlobalObjects: false });
	const timeouts = { requestTimeout: limits.controlRequestMs, headersTimeout: limits.controlRequestMs };
	const server = createServer(timeouts, (request, response) => void handle(request, response));
	server.maxConnections = limits.controlConnections;
	const { host, port } = parseListen(address);
	try {
		await once(server.listen(port, host), 'listening');
	} catch (error) {
		throw listenError(option, address, error);
	}
	return {
		host,
		port: (server.address() as AddressInfo).port,
		[Symbol.asyncDispose]: () => {
			server.closeAllConnections();
			return server[Symbol.asyncDispose]();
		},
	};
}

export function metricsApp(text: () => Promise<string>): Hono {
	return new Hono().get('/metrics', async (context) => context.text(await text()));
}

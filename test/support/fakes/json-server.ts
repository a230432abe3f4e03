/** A small HTTP server and client that share no code with the adapters. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';

/** `handle` returns a response in the format of the recordings: a status with `json`, `text` or `base64`. */
export async function jsonServer(handle, wantedPort = 0) {
	const respond = async (request, response) => {
		const reply = await handle(await json(request), request);
		const body =
			reply.base64 === undefined ? (reply.text ?? JSON.stringify(reply.json)) : Buffer.from(reply.base64, 'base64');
		response.writeHead(reply.status, reply.headers).end(body);
	};
	const server = createServer((request, response) => void respond(request, response).catch(() => response.destroy()));
	await once(server.listen(wantedPort, '127.0.0.1'), 'listening');
	const { port } = server.address();
	return { port, url: `http://127.0.0.1:${port}`, close: () => server.close().closeAllConnections() };
}

/** Like go-jsonrpc, it requires the exact number of parameters. */
export async function dispatch(namespace: string, methods, { id, method, params }) {
	const reply = (status: number, rest: object) => ({ status, json: { id, jsonrpc: '2.0', ...rest } });
	const run = method.startsWith(`${namespace}.`) ? methods[method.split('.')[1]] : undefined;
	if (run === undefined) return reply(500, { error: { code: -32601, message: `method '${method}' not found` } });
	if (params.length !== run.length) return reply(500, { error: { code: -32602, message: 'wrong param count' } });
	try {
		return reply(200, { result: (await run(...params)) ?? null });
	} catch (error) {
		return reply(200, { error: { code: 1, message: error.message } });
	}
}

export function post(url: string, token: string | undefined, body: unknown, signal?: AbortSignal) {
	const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
	return fetch(url, { method: 'POST', headers, body: typeof body === 'string' ? body : JSON.stringify(body), signal });
}

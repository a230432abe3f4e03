/**
 * Serves HTTP and WebSocket on `/rpc/v1` and `/rpc/v0`. The token is in the Authorization header or in `?token=`. An
 * invalid token gets an empty 401. A request without a token has read permission.
 */

import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse, STATUS_CODES } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Duplex } from 'node:stream';
import { type WebSocket, WebSocketServer } from 'ws';
import { PosterError } from '../../domain/errors.ts';
import { readAll } from '../../miner-protocols/input.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import type { FullNode } from '../full-node.ts';
import type { Gate } from '../gate.ts';
import type { Tokens } from './auth.ts';
import { Dispatcher } from './dispatch.ts';
import type { MethodTable } from './method.ts';
import { RpcSocket } from './socket.ts';

/** Size of a request body or WebSocket frame. The largest requests are sector bitfields, which are far smaller. */
export const DEVNET_REQUEST_BYTES = 1024 * 1024;
/** Open HTTP and WebSocket connections per full node. The demo uses a few dozen. */
const DEVNET_SOCKETS = 512;

export interface ServerParts {
	readonly node: FullNode;
	readonly gate: Gate;
	readonly tokens: Tokens;
	readonly log: Log;
	readonly clock: Clock;
	/** Methods by path, e.g. `/rpc/v1`, with their namespace. */
	readonly paths: Readonly<Record<string, MethodTable>>;
}

/** The parts of a request's head that the server reads. */
export type RequestHead = Pick<IncomingMessage, 'url' | 'headers'>;

export interface Answer {
	readonly status: number;
	readonly body: string;
}

const NOT_FOUND: Answer = { status: 404, body: '404 page not found\n' };
const READ_ONLY = ['read'];
/** Matches Lotus. */
const PING_INTERVAL_MS = 5_000;

/** The devnet's methods that `lotus-gateway` does not serve (lotus `api/api_gateway.go`). */
const NOT_IN_GATEWAY =
	/^Filecoin\.(Auth|Wallet(Has|Sign)|StateGetRandomness|StateMiner(Partitions|Sectors|AvailableBalance))/;

export class RpcServer {
	isGateway = false;
	readonly #parts: ServerParts;
	readonly #dispatchers: ReadonlyMap<string, Dispatcher>;
	readonly #http: Server;
	readonly #sockets = new WebSocketServer({ noServer: true, maxPayload: DEVNET_REQUEST_BYTES });
	#stopPings: () => void = () => undefined;

	constructor(parts: ServerParts) {
		this.#parts = parts;
		const hides = (method: string): boolean => this.isGateway && NOT_IN_GATEWAY.test(method);
		this.#dispatchers = new Map(
			Object.entries(parts.paths).map(([path, methods]) => [path, new Dispatcher(methods, parts.log, hides)]),
		);
		this.#http = createServer((request, response) => void this.#serve(request, response));
		this.#http.maxConnections = DEVNET_SOCKETS;
		// Like Lotus, never close idle connections: a close can race with the client's next request.
		this.#http.keepAliveTimeout = 0;
		this.#http.on('upgrade', (request, socket, head) => this.#upgrade(request, socket, head));
	}

	/** Resolves to the port; rejects `devnet-listen`. */
	async listen(host: string, port: number): Promise<number> {
		await once(this.#http.listen(port, host), 'listening').catch((cause: Error) => {
			throw new PosterError('devnet-listen', `cannot listen on ${host}:${port}: ${cause.message}`, {
				cause,
				advice: 'Choose another --port, 0 for any free one, or a --host that is an address of this machine.',
			});
		});
		this.#schedulePing();
		return (this.#http.address() as AddressInfo).port;
	}

	/** Drops every connection, as a full node that is shut down does. */
	async close(): Promise<void> {
		this.#stopPings();
		this.#sockets.close();
		for (const socket of this.#sockets.clients) socket.terminate();
		const { promise, resolve } = Promise.withResolvers<void>();
		this.#http.close(() => resolve());
		this.#http.closeAllConnections();
		await promise;
	}

	/** Answers an HTTP request. `read` gives undefined for a body that exceeds the size limit. */
	async answer(request: RequestHead, read: () => Promise<string | undefined>, signal: AbortSignal): Promise<Answer> {
		const target = this.#target(request);
		if ('status' in target) return target;
		const text = await read();
		if (text === undefined) return { status: 413, body: '' };
		// Control methods must pass while the API is frozen.
		await this.#parts.gate.pass(/"method"\s*:\s*"(Devnet\.)/.exec(text)?.[1]);
		const { status, body } = await target.dispatcher.body(text, { permissions: target.permissions, signal });
		return { status, body: body === undefined ? '' : JSON.stringify(body) };
	}

	/** Answers the request for a WebSocket with a refusal, or with the function that serves the open socket. */
	accept(request: RequestHead): Answer | ((client: WebSocket) => void) {
		const target = this.#target(request);
		if ('status' in target) return target;
		return (client) => new RpcSocket(client, target.permissions, { ...this.#parts, ...target });
	}

	async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
		const gone = new AbortController();
		response.on('close', () => gone.abort());
		try {
			const read = async () => (await readAll(request, DEVNET_REQUEST_BYTES))?.toString();
			const answer = await this.answer(request, read, gone.signal);
			const type = answer === NOT_FOUND ? 'text/plain' : 'application/json';
			response.writeHead(answer.status, answer.body === '' ? {} : { 'Content-Type': type }).end(answer.body);
		} catch (error) {
			this.#parts.log.debug({ error }, 'a client aborted its request');
			response.destroy();
		}
	}

	#upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
		// The HTTP server has removed its error listener, and the client may reset the connection.
		socket.on('error', () => socket.destroy());
		const serve = this.accept(request);
		if (typeof serve === 'function') this.#sockets.handleUpgrade(request, socket, head, serve);
		else
			socket.end(
				`HTTP/1.1 ${serve.status} ${STATUS_CODES[serve.status]}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n`,
			);
	}

	/** Returns the refusal of an unknown path or an invalid token. */
	#target(
		request: RequestHead,
	): Answer | { readonly dispatcher: Dispatcher; readonly permissions: ReadonlySet<string> } {
		const [path, query] = (request.url ?? '').split('?', 2);
		const dispatcher = this.#dispatchers.get(path ?? '');
		if (dispatcher === undefined) return NOT_FOUND;
		const { authorization } = request.headers;
		const token = authorization?.replace(/^Bearer /, '') ?? new URLSearchParams(query).get('token');
		const allowed = token === null ? READ_ONLY : this.#parts.tokens.verify(token);
		return allowed === undefined ? { status: 401, body: '' } : { dispatcher, permissions: new Set(allowed) };
	}

	#schedulePing(): void {
		this.#stopPings = this.#parts.clock.after(PING_INTERVAL_MS, () => {
			if (!this.#parts.gate.frozen) for (const socket of this.#sockets.clients) socket.ping();
			this.#schedulePing();
		});
	}
}

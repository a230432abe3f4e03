/** The `Http` port in memory: hosts, their listeners, and the firewalls between them. */
import { EventEmitter, setMaxListeners } from 'node:events';
import { Readable } from 'node:stream';
import { raceSignal } from 'race-signal';
import { listenError, parseListen } from '../../../../src/miner-protocols/listen.ts';
import { type Http, type Listener, ResponseTooLarge, ResponseTooLate } from '../../../../src/ports/http.ts';
import type { ProcessClock } from './time.ts';

/** A program on a host. */
export interface Process {
	readonly host: string;
	readonly clock: ProcessClock;
}

export interface WebRequest {
	readonly method: string;
	/** The path and the query. */
	readonly url: string;
	readonly headers: Readonly<Record<string, string>>;
	readonly body: Buffer;
}

type Sent = Omit<WebRequest, 'url'> & { readonly timeoutMs?: number };

export interface WebResponse {
	readonly status: number;
	readonly type?: string;
	readonly headers?: Readonly<Record<string, string>>;
	/** A stream stands for a response that goes on. */
	readonly body: Uint8Array | string | ReadableStream;
}

export interface Server {
	/** The signal aborts when the client leaves. */
	answer(request: WebRequest, signal: AbortSignal): Promise<WebResponse> | WebResponse;
	/** Refuses a WebSocket with a status, or returns the function that serves it. */
	accept?(request: Pick<WebRequest, 'url' | 'headers'>): { readonly status: number } | ((socket: Socket) => void);
}

interface Bound {
	readonly process: Process;
	readonly server: Server;
	readonly isLocal: boolean;
	/** Aborts when the listener closes. */
	readonly closed: AbortSignal;
}

const LOOPBACK = ['127.0.0.1', 'localhost'];
const FIRST_FREE_PORT = 40_000;
const RETRANSMIT_MS = 1_000;
/** Linux gives up on a connection after six repeats of its SYN. */
const CONNECT_MS = 127_000;
const NEVER = new AbortController().signal;

const socketError = (code: string, text: string): Error => Object.assign(new Error(text), { code });

export class Web {
	readonly #bound = new Map<string, Bound>();
	readonly #rules = new Set<readonly [string, string]>();
	#freePort = FIRST_FREE_PORT;

	/** Drops the packets between two hosts until the returned function is called. `*` is every other host. */
	block(a: string, b: string): () => void {
		const rule = [a, b] as const;
		this.#rules.add(rule);
		return () => void this.#rules.delete(rule);
	}

	isBlocked(from: string, to: string): boolean {
		if (this.#rules.size === 0 || from === to) return false;
		return this.#rules.values().some(([a, b]) => [from, to].includes(a) && [from, to, '*'].includes(b));
	}

	/** Throws like a socket if the address is taken. The listener also closes when its process ends. */
	bind(process: Process, address: string, server: Server): Listener {
		const { host, port: wanted } = parseListen(address);
		const port = wanted || this.#freePort++;
		const key = `${process.host}:${port}`;
		if (this.#bound.get(key)?.closed.aborted === false) throw new Error(`listen EADDRINUSE: ${address}`);
		const closing = new AbortController();
		setMaxListeners(0, closing.signal);
		const close = async (): Promise<void> => closing.abort(socketError('ECONNRESET', 'socket hang up'));
		process.clock.ended.addEventListener('abort', () => void close());
		this.#bound.set(key, { process, server, isLocal: LOOPBACK.includes(host), closed: closing.signal });
		return { host, port, close, [Symbol.asyncDispose]: close };
	}

	/** Rejects like a socket, or with the signal's reason. */
	async send(from: Process, url: URL, { timeoutMs, ...sent }: Sent, signal = NEVER): Promise<WebResponse> {
		if (timeoutMs === undefined) return this.#send(from, url, sent, signal);
		const late = new AbortController();
		const cancel = from.clock.after(timeoutMs, () => late.abort(new ResponseTooLate(timeoutMs)));
		return this.#send(from, url, sent, AbortSignal.any([signal, late.signal])).finally(cancel);
	}

	async #send(from: Process, url: URL, sent: Sent, signal: AbortSignal): Promise<WebResponse> {
		const { process, server, closed } = await this.#connect(from, url, signal);
		const left = new AbortController();
		const result = Promise.withResolvers<WebResponse>();
		const leave = (): void => {
			left.abort(signal.reason);
			result.reject(signal.reason);
		};
		const reset = (): void => {
			left.abort(closed.reason);
			void this.#arrival(process, from).then(() => result.reject(closed.reason));
		};
		const die = (): void => left.abort();
		const listeners = [
			[signal, leave],
			[closed, reset],
			[from.clock.ended, die],
		] as const;
		for (const [source, listener] of listeners) source.addEventListener('abort', listener);
		const exchange = async (): Promise<WebResponse> => {
			await this.#arrival(from, process);
			const headers = { host: url.host, ...sent.headers };
			const response = await server.answer({ ...sent, url: url.pathname + url.search, headers }, left.signal);
			await this.#arrival(process, from);
			return response;
		};
		exchange().then(result.resolve, result.reject);
		try {
			return await result.promise;
		} finally {
			for (const [source, listener] of listeners) source.removeEventListener('abort', listener);
		}
	}

	httpOf(process: Process): Http {
		setMaxListeners(0, process.clock.ended);
		return {
			post: async ({ url, method = 'POST', headers, json, maxBytes, timeoutMs }, signal) => {
				const sent = { method, headers, body: Buffer.from(JSON.stringify(json) ?? '') };
				const response = await this.send(process, new URL(url), { ...sent, timeoutMs }, signal);
				const { status, type = '', body, headers: { 'retry-after': retryAfter } = {} } = response;
				const bytes = Buffer.from(body as string);
				if (bytes.length > maxBytes) throw new ResponseTooLarge(`the response exceeds ${maxBytes} bytes`);
				// The caller may move the memory to another thread.
				return {
					status,
					type,
					retryAfter,
					body: Buffer.from(new Uint8Array(bytes).buffer),
					localAddress: process.host,
				};
			},
			fetch: async (url, { method = 'GET', headers = {}, body = '', signal }) => {
				const sent = { method, headers: headers as WebRequest['headers'], body: Buffer.from(body as string) };
				const response = await this.send(process, url, sent, signal ?? NEVER).catch((cause: unknown) => {
					throw signal?.aborted ? cause : new TypeError('fetch failed', { cause });
				});
				return new Response(response.body as BodyInit, { status: response.status });
			},
			openSocket: (url, { headers }) => this.#openSocket(process, new URL(url), headers as never) as never,
			listen: async (app, option, address) => {
				try {
					return this.bind(process, address, { answer: (request, signal) => answerWith(app, request, signal) });
				} catch (error) {
					throw listenError(option, address, error);
				}
			},
		};
	}

	#openSocket(from: Process, url: URL, headers: WebRequest['headers']): Socket {
		const client = new Socket();
		const open = async (): Promise<void> => {
			const { process, server, closed } = await this.#connect(from, url, NEVER);
			await this.#arrival(from, process);
			const serve = server.accept?.({ url: url.pathname + url.search, headers }) ?? { status: 404 };
			if (typeof serve !== 'function') return void client.emit('unexpected-response', {}, { statusCode: serve.status });
			if (client.isClosed) return;
			const served = new Socket();
			client.connect(served, () => this.#arrival(from, process));
			served.connect(client, () => this.#arrival(process, from));
			closed.addEventListener('abort', () => served.terminate());
			from.clock.ended.addEventListener('abort', () => client.terminate());
			serve(served);
			client.emit('open');
		};
		open().catch((error: unknown) => client.emit('error', error));
		return client;
	}

	async #connect(from: Process, url: URL, signal: AbortSignal): Promise<Bound> {
		signal.throwIfAborted();
		const host = LOOPBACK.includes(url.hostname) ? from.host : url.hostname;
		for (let waitedMs = 0; this.isBlocked(from.host, host); waitedMs += RETRANSMIT_MS) {
			if (waitedMs >= CONNECT_MS) throw socketError('ETIMEDOUT', `connect ETIMEDOUT ${url.host}`);
			await from.clock.sleep(RETRANSMIT_MS, signal);
		}
		const bound = this.#bound.get(`${host}:${url.port || 80}`);
		const isOpen = bound?.closed.aborted === false && (host === from.host || !bound.isLocal);
		if (isOpen && !from.clock.ended.aborted) return bound;
		await raceSignal(from.clock.nextTurn(), signal);
		throw socketError('ECONNREFUSED', `connect ECONNREFUSED ${url.host}`);
	}

	/** Resolves when the receiver has got what the sender sends now. */
	async #arrival(sender: Process, receiver: Process): Promise<void> {
		await receiver.clock.nextTurn();
		while (this.isBlocked(sender.host, receiver.host)) await receiver.clock.sleep(RETRANSMIT_MS);
	}
}

/** Calls a Hono app with the bindings of Node's server. */
async function answerWith(app, { method, url, headers, body }: WebRequest, signal: AbortSignal): Promise<WebResponse> {
	const incoming = Object.assign(Readable.from([body], { objectMode: false }), { method, url, headers });
	const outgoing = new EventEmitter();
	signal.addEventListener('abort', () => outgoing.emit('close'));
	const init = { method, headers, signal, ...(body.length > 0 && { body }) } as RequestInit;
	const response: Response = await app.fetch(new Request(`http://${headers['host']}${url}`, init), {
		incoming,
		outgoing,
	});
	const type = response.headers.get('content-type') ?? '';
	const isEndless = type === 'text/event-stream' && response.body !== null;
	const head = { status: response.status, type, headers: Object.fromEntries(response.headers) };
	return { ...head, body: isEndless ? response.body : await response.bytes() };
}

/** One end of a WebSocket, with the members of the `ws` package that the node and the embedded chain use. */
export class Socket extends EventEmitter {
	readonly OPEN = 1;
	readonly bufferedAmount = 0;
	readyState = 0;
	isClosed = false;
	#other: Socket | undefined;
	#arrival: () => Promise<void> = async () => undefined;
	/** Keeps the frames in order. */
	#sent: Promise<void> = Promise.resolve();

	connect(other: Socket, arrival: () => Promise<void>): void {
		this.readyState = this.OPEN;
		this.#other = other;
		this.#arrival = arrival;
	}

	send(text: string): void {
		this.#transmit((other) => other.emit('message', Buffer.from(text), false));
	}

	ping(): void {
		this.#transmit((other) => other.#transmit(() => this.emit('pong')));
	}

	terminate(): void {
		this.#transmit((other) => other.#close());
		this.#close();
	}

	#close(): void {
		if (this.isClosed) return;
		this.isClosed = true;
		this.readyState = 3;
		this.emit('close');
	}

	#transmit(arrive: (other: Socket) => unknown): void {
		const other = this.#other;
		if (other === undefined || this.isClosed) return;
		this.#sent = this.#sent.then(this.#arrival).then(() => {
			if (!other.isClosed) arrive(other);
		});
	}
}

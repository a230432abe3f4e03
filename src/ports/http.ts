/** A node's connections outside the mesh: to full nodes, callers, receivers of notifications and the operator. */
import type { ServerOptions } from 'node:http';
import type { Hono } from 'hono';
import type { ClientOptions, WebSocket } from 'ws';

export interface Post {
	readonly url: string;
	readonly headers: Readonly<Record<string, string>>;
	/** A GET has no `json`. It uses this call for its limits on size and time. */
	readonly method?: 'GET';
	readonly json?: unknown;
	readonly maxBytes: number;
	/** Without it, the request waits for as long as its signal allows. */
	readonly timeoutMs?: number;
	/** The request is not sent again if a kept connection is reset, because the server may have run it. */
	readonly isOnce?: boolean;
	/** An `https` request then follows the proxy variables. The miner software is on the LAN, and never needs them. */
	readonly mayUseProxy?: boolean;
}

export interface Posted {
	readonly status: number;
	readonly type: string;
	/** The target of a redirect. */
	readonly location?: string | undefined;
	/** The header `Retry-After`. */
	readonly retryAfter?: string | undefined;
	readonly body: Buffer<ArrayBuffer>;
	/** This machine's address on the route to the server. */
	readonly localAddress: string | undefined;
	readonly remoteAddress?: string | undefined;
}

export class ResponseTooLarge extends Error {}

export class ResponseTooLate extends Error {
	constructor(timeoutMs: number) {
		super(`no response in ${timeoutMs / 1000} s`);
	}
}

export interface Listener extends AsyncDisposable {
	/** The bound IP address. */
	readonly host: string;
	readonly port: number;
	/** Idempotent. Lets POST requests finish briefly, then drops them: Lotus tries another worker after a connection error. */
	close(): Promise<void>;
}

export type ListenerLimits = ServerOptions & { readonly maxConnections: number };

export interface Http {
	/** Rejects with `ResponseTooLarge`, `ResponseTooLate` or the socket's error. */
	readonly post: (request: Post, signal: AbortSignal) => Promise<Posted>;
	readonly fetch: (url: URL, init: RequestInit) => Promise<Response>;
	readonly openSocket: (url: string, options: ClientOptions) => WebSocket;
	/** `option` is the config key that holds the address. Rejects `port-in-use`, `config-invalid`. */
	readonly listen: (
		app: Pick<Hono, 'fetch'>,
		option: string,
		address: string,
		limits?: ListenerLimits,
	) => Promise<Listener>;
}

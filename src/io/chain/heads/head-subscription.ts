/**
 * One ChainNotify subscription on its own WebSocket. It fails whenever a head may have been lost, and `heads.ts` then
 * resubscribes.
 *
 * The full node answers the call with a channel id. It then sends each list of head changes as the notification
 * `xrpc.ch.val`, and ends the channel with `xrpc.ch.close`. Two timers watch it: the liveness timer finds a dead
 * connection, and the stall timer finds a live one on which the head no longer changes.
 */

import { addAbortListener } from 'node:events';
import { WebSocket } from 'ws';
import { headChangesFromJson } from '../../../codec/chain/lotus-json-state.ts';
import type { HeadChange } from '../../../domain/chain/chain.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { RpcEndpoint } from '../calls/rpc-endpoint.ts';
import { badResponse, badStatus, refusesToken, rpcError, timedOut, unreachable } from '../rpc/errors.ts';
import { CALL_ID, parseRpcMessage, rpcCall } from '../rpc/json-rpc.ts';

/** Maximum unread ChainNotify frames. Beyond that, resubscribing is cheaper than catching up. */
export const HEAD_FRAMES = 1024;
/** A WebSocket is dead after this long without a frame, ping or pong. Lotus pings every 5 s. */
export const HEAD_CONNECTION_SILENCE_MS = 20_000;
const METHOD = 'ChainNotify';

/**
 * Yields one list of head changes per frame until the signal aborts. Rejects `chain-no-websocket` if the server only
 * supports HTTP, or a chain port error, also after `silenceMs` without a head change.
 */
export async function* subscribeHeads(
	clock: Clock,
	endpoint: RpcEndpoint,
	silenceMs: number,
	signal: AbortSignal,
): AsyncGenerator<readonly HeadChange[]> {
	if (signal.aborted) return;
	const subscription = new Subscription(clock, endpoint, silenceMs);
	using _ = addAbortListener(signal, () => subscription.end(undefined));
	try {
		yield* subscription.frames();
	} finally {
		subscription.end(undefined);
	}
}

class Subscription {
	readonly #clock: Clock;
	readonly #endpoint: RpcEndpoint;
	readonly #silenceMs: number;
	readonly #socket: WebSocket;
	readonly #frames: (readonly HeadChange[])[] = [];
	#wake: () => void = () => undefined;
	#ended = false;
	#error: PosterError | undefined;
	/** Undefined until the subscribe call returns. A notification can arrive before that. */
	#channel: unknown;
	#cancelStallTimer: () => void = () => undefined;
	#cancelLivenessTimer: () => void = () => undefined;

	constructor(clock: Clock, endpoint: RpcEndpoint, silenceMs: number) {
		this.#clock = clock;
		this.#endpoint = endpoint;
		this.#silenceMs = silenceMs;
		this.#socket = endpoint.openSocket();
		this.#listen();
	}

	async *frames(): AsyncGenerator<readonly HeadChange[]> {
		for (;;) {
			const frame = this.#frames.shift();
			if (frame !== undefined) {
				yield frame;
				continue;
			}
			if (this.#error !== undefined) throw this.#error;
			if (this.#ended) return;
			const { promise, resolve } = Promise.withResolvers<void>();
			this.#wake = resolve;
			await promise;
		}
	}

	/** Idempotent. The first error wins. */
	end(error: PosterError | undefined): void {
		if (this.#ended) return;
		this.#ended = true;
		this.#error = error;
		this.#cancelStallTimer();
		this.#cancelLivenessTimer();
		this.#socket.terminate();
		this.#wake();
	}

	#listen(): void {
		const { url } = this.#endpoint;
		this.#resetLivenessTimer();
		this.#resetStallTimer();
		this.#socket.on('open', () => this.#socket.send(JSON.stringify(rpcCall(`Filecoin.${METHOD}`, []))));
		this.#socket.on('unexpected-response', (_request, response) =>
			this.end(upgradeError(url, response.statusCode ?? 0, response.headers['content-type'] ?? '')),
		);
		this.#socket.on('error', (error) => this.end(unreachable(url, error)));
		this.#socket.on('close', () => this.end(unreachable(url, new Error('the ChainNotify connection closed'))));
		// Lotus pings every 5 s. This client pings only servers that do not.
		this.#socket.on('ping', () => this.#resetLivenessTimer());
		this.#socket.on('pong', () => this.#resetLivenessTimer());
		this.#socket.on('message', (data, isBinary) => {
			this.#resetLivenessTimer();
			if (isBinary) return this.end(badResponse(METHOD, 'it sent a binary frame'));
			// The default binaryType hands out one Buffer.
			this.#onMessage((data as Buffer).toString('utf8'));
		});
	}

	/** Restarts the liveness timer. After half the timeout without any frame, it pings the server. */
	#resetLivenessTimer(): void {
		if (this.#ended) return;
		this.#cancelLivenessTimer();
		const halfMs = HEAD_CONNECTION_SILENCE_MS / 2;
		this.#cancelLivenessTimer = this.#clock.after(halfMs, () => {
			if (this.#socket.readyState === WebSocket.OPEN) this.#socket.ping();
			this.#cancelLivenessTimer = this.#clock.after(halfMs, () =>
				this.end(timedOut(this.#endpoint.url, METHOD, HEAD_CONNECTION_SILENCE_MS)),
			);
		});
	}

	#resetStallTimer(): void {
		this.#cancelStallTimer();
		this.#cancelStallTimer = this.#clock.after(this.#silenceMs, () =>
			this.end(timedOut(this.#endpoint.url, METHOD, this.#silenceMs)),
		);
	}

	#onMessage(text: string): void {
		try {
			this.#handleFrame(text);
		} catch (error) {
			if (!isPosterError(error)) throw error;
			this.end(error.code === 'bad-json' ? badResponse(METHOD, error.message, error) : error);
		}
	}

	#handleFrame(text: string): void {
		const frame = parseRpcMessage(text);
		if (frame === undefined) throw badResponse(METHOD, 'a frame is not a JSON-RPC message');
		const { id, method, params, result, error } = frame;
		if (id === CALL_ID) {
			if (error) throw rpcError(METHOD, error);
			this.#channel = result;
			return;
		}
		const [channel, changes] = params ?? [];
		if (this.#channel !== undefined && channel !== this.#channel) return;
		if (method === 'xrpc.ch.close') throw unreachable(this.#endpoint.url, new Error('the node ended the subscription'));
		if (method !== 'xrpc.ch.val') return;
		// For a consumer this far behind, resubscribing is cheaper than catching up.
		if (this.#frames.length >= HEAD_FRAMES) throw badResponse(METHOD, 'too many unread head changes');
		this.#resetStallTimer();
		this.#frames.push(headChangesFromJson(changes));
		this.#wake();
	}
}

/** Statuses for rate limiting or a backend that is down. Any other means a refused token, or no WebSocket support. */
const UNAVAILABLE_STATUSES: readonly number[] = [429, 502, 503, 504];

function upgradeError(url: string, status: number, type: string): PosterError {
	if (refusesToken({ status, type }) || UNAVAILABLE_STATUSES.includes(status)) return badStatus(url, { status, type });
	return new PosterError('chain-no-websocket', `${url} does not support WebSocket (HTTP ${status})`, {
		meta: { url, status },
	});
}

/**
 * A client's WebSocket, with calls and head change channels as in go-jsonrpc. Channel IDs increase per connection.
 * `xrpc.cancel` names the request that opened the channel.
 */
import type { WebSocket } from 'ws';
import { limits } from '../../domain/limits.ts';
import type { Log } from '../../ports/log.ts';
import type { FullNode, HeadEvent } from '../full-node.ts';
import type { Gate } from '../gate.ts';
import { RpcError } from '../rpc-error.ts';
import { type Dispatcher, parseRequest, type RpcRequest } from './dispatch.ts';
import { tipSetToJson } from './to-json.ts';

/** Head subscriptions per WebSocket. */
export const DEVNET_CHANNELS = 16;
/** Unsent bytes per WebSocket before a slow client is disconnected: several thousand head changes. */
const DEVNET_SOCKET_BUFFER_BYTES = 16 * 1024 * 1024;

export interface SocketPorts {
	readonly node: FullNode;
	readonly gate: Gate;
	readonly dispatcher: Dispatcher;
	readonly log: Log;
}

interface Channel {
	readonly id: number;
	readonly stop: () => void;
}

export class RpcSocket {
	readonly #socket: WebSocket;
	readonly #permissions: ReadonlySet<string>;
	readonly #ports: SocketPorts;
	readonly #disconnected = new AbortController();
	/** Keyed by the ID of the request that opened the channel. */
	readonly #channels = new Map<unknown, Channel>();
	#lastChannel = 0;
	/** Keeps head changes in order. They wait here while the API is frozen. */
	#outgoing: Promise<void> = Promise.resolve();
	#queued = 0;

	constructor(socket: WebSocket, permissions: ReadonlySet<string>, ports: SocketPorts) {
		this.#socket = socket;
		this.#permissions = permissions;
		this.#ports = ports;
		socket.on('message', (data, isBinary) => {
			if (!isBinary) void this.#receive((data as Buffer).toString());
		});
		socket.on('close', () => {
			this.#disconnected.abort();
			for (const { stop } of this.#channels.values()) stop();
			this.#channels.clear();
		});
		socket.on('error', (error) => ports.log.debug({ error }, 'a WebSocket connection failed'));
	}

	async #receive(text: string): Promise<void> {
		const request = this.#parse(text);
		if (request === undefined) return;
		try {
			await this.#ports.gate.pass(request.method);
			if (request.method === 'xrpc.cancel') this.#cancel(request.params);
			else await this.#answer(request);
		} catch (error) {
			this.#ports.log.warn({ error }, 'disconnecting a client');
			this.#socket.terminate();
		}
	}

	/** Lotus ignores WebSocket frames that are not JSON. */
	#parse(text: string): RpcRequest | undefined {
		try {
			return parseRequest(JSON.parse(text));
		} catch (error) {
			this.#ports.log.debug({ error }, 'a frame is not JSON');
			return undefined;
		}
	}

	async #answer(request: RpcRequest): Promise<void> {
		let opened: number | undefined;
		const openChannel = (): number => {
			if (this.#channels.size >= DEVNET_CHANNELS || this.#channels.has(request.id)) {
				throw new RpcError('too many channels, or this request ID already has one');
			}
			opened = ++this.#lastChannel;
			return opened;
		};
		const caller = { permissions: this.#permissions, signal: this.#disconnected.signal, openChannel };
		const { body } = await this.#ports.dispatcher.request(request, caller);
		if (body !== undefined) this.#send(body);
		if (opened !== undefined && !this.#disconnected.signal.aborted) this.#streamHeads(opened, request.id);
	}

	#streamHeads(channel: number, requestId: unknown): void {
		const { node } = this.#ports;
		const toJson = (event: HeadEvent): object => ({ Type: event.type, Val: tipSetToJson(event.node) });
		const stop = node.onHeads((events) => this.#enqueue(() => this.#notify(channel, events.map(toJson))));
		this.#channels.set(requestId, { id: channel, stop });
		this.#notify(channel, [{ Type: 'current', Val: tipSetToJson(node.chain.head) }]);
	}

	#enqueue(send: () => void): void {
		if (++this.#queued > limits.devnetEpochsPerCall) {
			this.#socket.terminate();
			return;
		}
		this.#outgoing = this.#outgoing
			.then(() => this.#ports.gate.pass())
			.then(() => {
				this.#queued--;
				send();
			})
			.catch((error: unknown) => {
				this.#ports.log.warn({ error }, 'disconnecting a client');
				this.#socket.terminate();
			});
	}

	#cancel(params: unknown): void {
		const [requestId] = Array.isArray(params) ? params : [];
		const channel = this.#channels.get(requestId);
		if (channel === undefined) return;
		channel.stop();
		this.#channels.delete(requestId);
		this.#send({ jsonrpc: '2.0', method: 'xrpc.ch.close', params: [channel.id] });
	}

	#notify(channel: number, changes: readonly object[]): void {
		this.#send({ jsonrpc: '2.0', method: 'xrpc.ch.val', params: [channel, changes] });
	}

	/** Disconnects a client that reads too slowly. The client can then resubscribe. */
	#send(message: object): void {
		if (this.#socket.readyState !== this.#socket.OPEN) return;
		if (this.#socket.bufferedAmount > DEVNET_SOCKET_BUFFER_BYTES) this.#socket.terminate();
		else this.#socket.send(JSON.stringify(message));
	}
}

/** A member that completes the libp2p handshake and then sends arbitrary bytes, bypassing the adapter. */

import { privateKeyFromProtobuf } from '@libp2p/crypto/keys';
import { type Identify, identify } from '@libp2p/identify';
import type { Connection, Libp2p, Stream } from '@libp2p/interface';
import { noise } from '@libp2p/noise';
import { ping } from '@libp2p/ping';
import { tcp } from '@libp2p/tcp';
import { yamux } from '@libp2p/yamux';
import { multiaddr } from '@multiformats/multiaddr';
import { createLibp2p } from 'libp2p';
import type { NodeId } from '../../../src/domain/ids.ts';
import { nodeId } from '../../../src/domain/ids.ts';
import { MESH_KEY, privateKeyOf } from '../libp2p-nodes.ts';

/** Stream negotiation can hang if the connection closes meanwhile. */
const SEND_MS = 10_000;

export class HostilePeer {
	readonly id: NodeId;
	/** The most recent connection. */
	connection: Connection;
	readonly #node: Libp2p<{ identify: Identify }>;

	private constructor(node: Libp2p<{ identify: Identify }>, connection: Connection) {
		this.#node = node;
		this.connection = connection;
		this.id = nodeId(node.peerId.toString());
	}

	static async connect(seed: number, address: string): Promise<HostilePeer> {
		return HostilePeer.join({ privateKey: await privateKeyOf(seed), meshKey: MESH_KEY }, address);
	}

	static async join(keys: { privateKey: Uint8Array; meshKey: Uint8Array }, address: string): Promise<HostilePeer> {
		const node = await createLibp2p({
			privateKey: privateKeyFromProtobuf(keys.privateKey),
			transports: [tcp()],
			connectionEncrypters: [noise({ prologueBytes: keys.meshKey })],
			streamMuxers: [yamux()],
			// Otherwise this peer would disconnect from a node that is too busy to answer pings.
			connectionMonitor: { enabled: false },
			services: { identify: identify({ maxOutboundStreams: 8 }), ping: ping() },
		});
		try {
			return new HostilePeer(node, await node.dial(multiaddr(address)));
		} catch (error) {
			await node.stop();
			throw error;
		}
	}

	/** Disconnects and redials. */
	async reconnect(address: string): Promise<void> {
		await this.connection.close();
		this.connection = await this.dial(address);
	}

	/** Opens an additional connection. */
	dial(address: string): Promise<Connection> {
		return this.#node.dial(multiaddr(address), { force: true });
	}

	/** The protocols that the remote node advertises. */
	async protocols(): Promise<readonly string[]> {
		return (await this.#node.services.identify.identify(this.connection)).protocols;
	}

	/** Opens a stream, sends the bytes and, unless it is to stay open, closes the sending side. */
	async send(protocol: string, bytes: Uint8Array, stayOpen = false): Promise<Stream> {
		const stream = await this.connection.newStream(protocol, { signal: AbortSignal.timeout(SEND_MS) });
		stream.addEventListener('message', () => undefined);
		stream.send(bytes);
		if (!stayOpen) await stream.close();
		return stream;
	}

	/** Answers every stream of the protocol with the same bytes. `count` reports the number of streams. */
	async serve(protocol: string, answer: Uint8Array, count: () => void): Promise<void> {
		await this.#node.handle(protocol, async (stream) => {
			stream.addEventListener('message', () => undefined);
			count();
			stream.send(answer);
			await stream.close();
		});
	}

	/** Passes incoming data to the callback and never responds. */
	async listen(protocol: string, receive: (bytes: Uint8Array) => void): Promise<void> {
		await this.#node.handle(protocol, (stream) => {
			stream.addEventListener('message', ({ data }) => receive(data.subarray()));
		});
	}

	/** Writes to the encrypted connection, bypassing the stream muxer. */
	sendBelowStreams(bytes: Uint8Array): void {
		const inside = this.connection as unknown as { muxer: { maConn: { send(bytes: Uint8Array): void } } };
		inside.muxer.maConn.send(bytes);
	}

	async stop(): Promise<void> {
		await this.#node.stop();
	}
}

/**
 * Peer exchange forms the mesh from one bootstrap address, even without the DHT. A node requests the addresses of a
 * peer's connected members on every new connection that carries gossip, and regularly from a random peer.
 *
 * The exchange also finds clones, which are two processes with one identity. Each process has a random instance id. If
 * two connections of one member show different ids, we ask one process to sign the id of the other, and pass that
 * signature on as the proof.
 *
 * `/poster/peers/1`: the request is the 16-byte instance id. `peer-answer.ts` defines the response.
 * `/poster/instance/1`: forwards that id to a suspected clone, which responds with a signature (`clone-watch.ts`).
 */
import type { Connection, Libp2p, Stream } from '@libp2p/interface';
import { byteStream } from '@libp2p/utils';
import { PosterError } from '../../../domain/errors.ts';
import { nodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Log } from '../../../ports/log.ts';
import type { Metrics } from '../../../ports/metrics.ts';
import type { Violations } from '../limits/violations.ts';
import { patientTimeout } from '../patient-clock.ts';
import { FrameReader, isViolation, writeFrame } from '../streams/frames.ts';
import { type CloneWatch, INSTANCE_BYTES, PROOF_BYTES } from './clone-watch.ts';
import { decodePeerAnswer, encodePeerAnswer, type KnownPeer } from './peer-answer.ts';

export const PEERS_PROTOCOL = '/poster/peers/1';
export const INSTANCE_PROTOCOL = '/poster/instance/1';
const PING_PROTOCOL = '/ipfs/ping/1.0.0';
const PING_BYTES = 32;

/** True if the peer answers a ping on this connection before the signal aborts. */
export async function ping(connection: Connection, signal: AbortSignal): Promise<boolean> {
	let stream: Stream | undefined;
	try {
		stream = await connection.newStream(PING_PROTOCOL, { signal, maxOutboundStreams: limits.pingStreams });
		const bytes = byteStream(stream);
		const sent = crypto.getRandomValues(new Uint8Array(PING_BYTES));
		const [echo] = await Promise.all([bytes.read({ bytes: PING_BYTES, signal }), bytes.write(sent, { signal })]);
		await stream.close({ signal });
		return Buffer.from(echo.subarray()).equals(sent);
	} catch (error) {
		stream?.abort(error instanceof Error ? error : new Error('ping failed', { cause: error }));
		return false;
	}
}

type Responder = (connection: Connection, instance: Uint8Array, signal: AbortSignal) => Promise<Uint8Array | undefined>;

export interface PeerExchangeComponents {
	readonly node: Libp2p;
	readonly clones: CloneWatch;
	readonly violations: Violations;
	readonly log: Log;
	readonly metrics: Metrics;
	/** Called for each peer in a valid response. */
	readonly learned: (peer: KnownPeer) => void;
}

export class PeerExchange {
	readonly #components: PeerExchangeComponents;
	/** The remote instance id of each connection. */
	readonly #instances = new WeakMap<Connection, string>();

	constructor(components: PeerExchangeComponents) {
		this.#components = components;
	}

	async register(): Promise<void> {
		const { node, clones } = this.#components;
		const bounds = { maxInboundStreams: limits.streamsPerProtocol };
		const answerPeers: Responder = async (connection, instance, signal) =>
			encodePeerAnswer({
				clone: await this.#proofOfClone(connection, instance, signal),
				peers: await this.#otherPeers(connection),
			});
		const prove: Responder = (_connection, instance) => clones.proveTo(instance);
		await node.handle(PEERS_PROTOCOL, (stream, at) => this.#serve(PEERS_PROTOCOL, stream, at, answerPeers), bounds);
		await node.handle(INSTANCE_PROTOCOL, (stream, at) => this.#serve(INSTANCE_PROTOCOL, stream, at, prove), bounds);
	}

	/** False if the two connections to one member may lead to a node and its clone. */
	isSameInstance(a: Connection, b: Connection): boolean {
		return this.#instances.get(a) === this.#instances.get(b);
	}

	/** Does not retry, because exchanges repeat periodically. */
	ask(connection: Connection): void {
		this.#ask(connection).catch((error: unknown) => {
			const peer = nodeId(connection.remotePeer.toString());
			this.#components.log.debug({ peer, error }, 'cannot exchange addresses with a peer');
			if (isViolation(error) && connection.status === 'open') {
				this.#components.violations.garbage(peer, PEERS_PROTOCOL, error.code);
			}
		});
	}

	async #ask(connection: Connection): Promise<void> {
		const { clones, learned } = this.#components;
		using signal = patientTimeout(limits.slowPeerMs);
		const bytes = await call(connection, PEERS_PROTOCOL, clones.instance, limits.peerExchangeBytes, signal);
		if (bytes === undefined) throw new PosterError('stream-reset', 'no answer');
		const answer = decodePeerAnswer(bytes);
		const from = nodeId(connection.remotePeer.toString());
		if (answer.clone !== null && !(await clones.seenBy(from, answer.clone))) {
			throw new PosterError('stream-bad-request', 'the peer sent an invalid clone proof');
		}
		for (const peer of answer.peers) learned(peer);
	}

	/** Reads the requester's instance id and sends the result of `answer`, if any. */
	async #serve(protocol: string, stream: Stream, connection: Connection, answer: Responder): Promise<void> {
		using signal = patientTimeout(limits.requestReadMs);
		const peer = nodeId(connection.remotePeer.toString());
		try {
			if (!this.#components.violations.spend(peer, protocol, 'costly')) {
				throw new PosterError('stream-busy', 'the peer exceeded its request quota');
			}
			const instance = await new FrameReader(stream).readOnly(INSTANCE_BYTES, signal);
			if (instance === undefined) throw new PosterError('stream-truncated', 'the stream ended without a request');
			if (instance.byteLength !== INSTANCE_BYTES) {
				throw new PosterError('stream-bad-request', 'an instance id must be 16 bytes long');
			}
			const bytes = await answer(connection, instance, signal);
			if (bytes !== undefined) await writeFrame(stream, bytes, signal);
			await stream.close({ signal });
		} catch (error) {
			const code = error instanceof PosterError ? error.code : 'stream-reset';
			const reason = signal.aborted ? 'stream-timeout' : code;
			this.#components.metrics.count('poster_stream_failures_total', { side: 'server', reason });
			if (isViolation(error) && connection.status === 'open') {
				this.#components.violations.garbage(peer, protocol, error.code);
			}
			throw error;
		}
	}

	/** Returns a signature from another live process with the requester's identity, or null. */
	async #proofOfClone(connection: Connection, instance: Uint8Array, signal: AbortSignal): Promise<Uint8Array | null> {
		const requesterId = instance.toHex();
		this.#instances.set(connection, requesterId);
		const suspects = this.#components.node.getConnections(connection.remotePeer).filter((other) => {
			const otherId = this.#instances.get(other);
			return other.status === 'open' && otherId !== undefined && otherId !== requesterId;
		});
		const proofs = suspects.map(async (other): Promise<Uint8Array> => {
			const proof = await call(other, INSTANCE_PROTOCOL, instance, PROOF_BYTES, signal);
			if (proof?.byteLength === PROOF_BYTES) return proof;
			throw new PosterError('stream-reset', 'no proof');
		});
		// Often no other process answers. That is normal for a stale connection after a restart.
		return Promise.any(proofs).catch(() => null);
	}

	async #otherPeers({ remotePeer }: Connection): Promise<readonly KnownPeer[]> {
		const { node } = this.#components;
		const known: KnownPeer[] = [];
		for (const peer of node.getPeers()) {
			if (peer.equals(remotePeer) || !(await node.peerStore.has(peer))) continue;
			const { addresses } = await node.peerStore.get(peer);
			if (addresses.length === 0) continue;
			known.push({ id: nodeId(peer.toString()), addresses: addresses.map(({ multiaddr }) => multiaddr.toString()) });
		}
		return known;
	}
}

/** Sends one frame and reads one. Returns undefined if the peer closes without a response. */
async function call(
	connection: Connection,
	protocol: string,
	request: Uint8Array,
	maxBytes: number,
	signal: AbortSignal,
): Promise<Uint8Array | undefined> {
	const stream = await connection.newStream(protocol, { signal });
	try {
		const reader = new FrameReader(stream);
		await writeFrame(stream, request, signal);
		await stream.close({ signal });
		return await reader.readOnly(maxBytes, signal);
	} catch (error) {
		stream.abort(error instanceof Error ? error : new Error('exchange failed', { cause: error }));
		throw error;
	}
}

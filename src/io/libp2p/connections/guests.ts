/**
 * `/poster/join/1`. A joining machine connects as a guest, and can use only this protocol. An invited machine connects
 * with the keys in its invitation. A machine that the roster already lists connects with its own identity and no mesh
 * key. Noise authenticates both sides, so the request carries no secret.
 *
 * `Guests` is the side of the running member, the host. `callAsGuest` is the side of the joining machine, which starts
 * a temporary libp2p node for its one request.
 */

import { privateKeyFromProtobuf } from '@libp2p/crypto/keys';
import type { Connection, ConnectionGater, Libp2p, Stream, StreamMiddleware } from '@libp2p/interface';
import { tcp } from '@libp2p/tcp';
import { yamux } from '@libp2p/yamux';
import { createLibp2p } from 'libp2p';
import type { MeshKey } from '../../../codec/mesh/mesh-key.ts';
import { PosterError } from '../../../domain/errors.ts';
import { type NodeId, nodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Metrics } from '../../../ports/metrics.ts';
import { FrameReader, writeFrame } from '../streams/frames.ts';
import { parseAddress, peerOf, withoutPeer } from './addresses.ts';
import { dialFirst, failureText } from './dial-first.ts';
import { encrypterOf, isKeyRefusal } from './handshake-keys.ts';
import { isKeyless, keylessEncrypter } from './keyless.ts';
import type { Membership } from './membership.ts';

/** Concurrent connections of joining machines, and the lifetime of each. Further ones are closed and retry. */
const GUEST_CONNECTIONS = 32;
const GUEST_MS = 15_000;
export const JOIN_PROTOCOL = '/poster/join/1';

export interface GuestHandler {
	isInvited(guest: NodeId): Promise<boolean>;
	answer(guest: NodeId, request: Uint8Array, signal: AbortSignal): Promise<Uint8Array>;
	/** The response for a member that asks for the mesh key. */
	welcome(id: NodeId): Promise<Uint8Array>;
}

export class Guests {
	readonly #membership: Membership;
	readonly #clock: Clock;
	readonly #metrics: Metrics;
	/** Guests that have passed the gater. Bounded by the invitations that the operator has created. */
	readonly #invited = new Set<NodeId>();
	#connections = 0;
	#handler: GuestHandler | undefined;

	constructor(membership: Membership, clock: Clock, metrics: Metrics) {
		this.#membership = membership;
		this.#clock = clock;
		this.#metrics = metrics;
	}

	async serve(node: Libp2p, handler: GuestHandler): Promise<void> {
		this.#handler = handler;
		// libp2p resets the stream if this handler rejects.
		const answer = async (stream: Stream, connection: Connection): Promise<void> => {
			const guest = nodeId(connection.remotePeer.toString());
			if (!this.#isGuest(connection)) throw new PosterError('mesh-refused', 'only a guest can join');
			const signal = AbortSignal.timeout(GUEST_MS);
			const request = await new FrameReader(stream).readOnly(limits.joinRequestBytes, signal);
			if (request !== undefined) {
				const response = isKeyless(connection) ? handler.welcome(guest) : handler.answer(guest, request, signal);
				await writeFrame(stream, await response, signal);
			}
			await stream.close({ signal });
		};
		await node.handle(JOIN_PROTOCOL, answer, { maxInboundStreams: 1 });
	}

	/** The members' gater, with an exception for inbound connections of guests. */
	gater(): ConnectionGater {
		const members = this.#membership.gater();
		return {
			...members,
			denyInboundEncryptedConnection: async (peer, connection) => {
				const id = nodeId(peer.toString());
				const isInvited = !this.#membership.has(id) && (await this.#handler?.isInvited(id)) === true;
				if (!isInvited) return (await members.denyInboundEncryptedConnection?.(peer, connection)) ?? true;
				this.#invited.add(id);
				return false;
			},
		};
	}

	/** Refuses every other stream to or from a guest. */
	readonly confine: StreamMiddleware = (stream, connection, next) => {
		if (stream.protocol !== JOIN_PROTOCOL && this.#isGuest(connection)) {
			throw new PosterError('mesh-refused', 'a guest can only join');
		}
		next(stream, connection);
	};

	/** Bounds the number and lifetime of guests' connections. Returns false for any other connection. */
	adopt(connection: Connection): boolean {
		if (!this.#isGuest(connection)) return false;
		const close = (): void => connection.abort(new PosterError('mesh-refused', 'a limit for guests was exceeded'));
		if (this.#connections >= GUEST_CONNECTIONS) {
			this.#metrics.count('poster_mesh_refused_total', { reason: 'connections' });
			close();
		} else if (connection.status === 'open') {
			this.#connections += 1;
			const cancel = this.#clock.after(GUEST_MS, close);
			const closed = (): void => {
				this.#connections -= 1;
				cancel();
			};
			connection.addEventListener('close', closed, { once: true });
		}
		return true;
	}

	#isGuest(connection: Connection): boolean {
		const id = nodeId(connection.remotePeer.toString());
		return isKeyless(connection) || (this.#invited.has(id) && !this.#membership.has(id));
	}
}

/** Without a mesh key, `guestKey` must be the identity of a member. */
export interface GuestCall extends Partial<MeshKey> {
	/** An Ed25519 key in libp2p's protobuf encoding. */
	readonly guestKey: Uint8Array;
	readonly host: NodeId;
	/** Addresses of other nodes are skipped. */
	readonly addresses: readonly string[];
}

/**
 * Sends one request to the host. Rejects with `mesh-key-refused`, `mesh-unreachable` or the signal's reason. The error's
 * `meta.wasReached` is true if the host proved its identity, and then gave no response.
 */
export async function callAsGuest(
	{ guestKey, host, addresses, meshKey, keyGeneration }: GuestCall,
	request: Uint8Array,
	stop: AbortSignal,
): Promise<Uint8Array> {
	const node = await createLibp2p({
		privateKey: privateKeyFromProtobuf(guestKey),
		transports: [tcp()],
		connectionEncrypters: [meshKey === undefined ? keylessEncrypter : encrypterOf({ meshKey, keyGeneration })],
		streamMuxers: [yamux()],
		connectionMonitor: { enabled: false },
	});
	const candidates = addresses.map(parseAddress).filter((address) => (peerOf(address) ?? host) === host);
	let tried = [...new Set(candidates.map((candidate) => withoutPeer(candidate).toString()))];
	let wasReached = false;
	try {
		const destinations = tried.map((address) => parseAddress(`${address}/p2p/${host}`));
		const connection = await dialFirst(node, destinations, stop);
		// Any later error concerns only the address that has answered.
		tried = [withoutPeer(connection.remoteAddr).toString()];
		if (connection.remotePeer.toString() !== host) throw new Error('another node answered');
		wasReached = true;
		const signal = AbortSignal.any([stop, AbortSignal.timeout(GUEST_MS)]);
		return await exchange(await connection.newStream(JOIN_PROTOCOL, { signal }), request, signal);
	} catch (error) {
		stop.throwIfAborted();
		const errors: readonly unknown[] = error instanceof AggregateError ? error.errors : [error];
		const failures = errors.map((each, index) => `${tried[index]}: ${failureText(each)}`);
		const code = errors.some(isKeyRefusal) ? 'mesh-key-refused' : 'mesh-unreachable';
		throw new PosterError(code, failures.join('\n  ') || 'none of its addresses is known', { meta: { wasReached } });
	} finally {
		await node.stop();
	}
}

async function exchange(stream: Stream, request: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
	const reader = new FrameReader(stream);
	await writeFrame(stream, request, signal);
	await stream.close({ signal });
	const response = await reader.read(limits.inviteBytes, signal);
	if (response === undefined) throw new PosterError('stream-truncated', 'the node closed the stream');
	return response;
}

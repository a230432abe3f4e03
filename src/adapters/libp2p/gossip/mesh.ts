/** The mesh port on libp2p. It publishes gossip and tracks the connections to members. */
import type { GossipSub } from '@chainsafe/libp2p-gossipsub';
import type { Identify } from '@libp2p/identify';
import type { Connection, Libp2p, StreamCloseEvent } from '@libp2p/interface';
import { peerIdFromString } from '@libp2p/peer-id';
import { assert, PosterError } from '../../../domain/errors.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { nodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Log } from '../../../ports/log.ts';
import type { Ban, DisconnectCause, Mesh, MeshHandlers, MeshMember, Topic } from '../../../ports/mesh.ts';
import type { Metrics } from '../../../ports/metrics.ts';
import type { AddressBook } from '../connections/address-book.ts';
import { signedFirst, withoutPeer } from '../connections/addresses.ts';
import type { Dialer } from '../connections/dialer.ts';
import type { Guests } from '../connections/guests.ts';
import type { Membership } from '../connections/membership.ts';
import type { PeerExchange } from '../connections/peer-exchange.ts';
import { ping } from '../connections/peer-exchange.ts';
import type { Violations } from '../limits/violations.ts';
import type { YamuxGuard } from '../limits/yamux-guard.ts';
import { receivedGoAway } from '../limits/yamux-guard.ts';
import { GOSSIP_PROTOCOLS, joinTopics, type TopicNames } from './gossip.ts';

export interface MeshComponents {
	readonly node: Libp2p;
	readonly pubsub: GossipSub;
	readonly identify: Identify;
	readonly membership: Membership;
	readonly guests: Guests;
	readonly violations: Violations;
	readonly yamux: YamuxGuard;
	readonly dialer: Dialer;
	readonly addressBook: AddressBook;
	readonly exchange: PeerExchange;
	readonly clock: Clock;
	readonly log: Log;
	readonly metrics: Metrics;
	/** Announces the current listen addresses, which change with the network interfaces. */
	readonly announce: () => void;
	/** Runs at shutdown, before connections are closed. */
	readonly stopping: () => void;
}

export class Libp2pMesh implements Mesh {
	readonly self: NodeId;
	readonly #components: MeshComponents;
	readonly #topics: TopicNames;
	/** A member has two connections if both sides dialled at once. */
	readonly #connections = new Map<NodeId, Set<Connection>>();
	/** Connections that this node is closing on purpose. */
	readonly #closing = new WeakSet<Connection>();
	#handlers: MeshHandlers | undefined;
	#cancelRepair: (() => void) | undefined;
	#stopped: Promise<void> | undefined;

	constructor(components: MeshComponents, topics: TopicNames) {
		this.#components = components;
		this.#topics = topics;
		this.self = nodeId(components.node.peerId.toString());
	}

	addresses(): readonly string[] {
		return this.#components.node.getMultiaddrs().map(String);
	}

	async addressesOf(peer: NodeId): Promise<readonly string[]> {
		const known = await this.#components.node.peerStore.get(peerIdFromString(peer)).catch(() => undefined);
		return signedFirst(known?.addresses ?? []).map((address) => String(withoutPeer(address)));
	}

	async start(handlers: MeshHandlers): Promise<void> {
		assert(this.#handlers === undefined, 'the mesh starts once');
		this.#handlers = handlers;
		const { node, dialer, addressBook, exchange, announce } = this.#components;
		node.addEventListener('connection:open', ({ detail }) => this.#opened(detail));
		await addressBook.load();
		await exchange.register();
		try {
			await node.start();
		} catch (cause) {
			const reasons = refusals(cause);
			throw new PosterError('mesh-listen', `the node cannot listen: ${reasons}`, {
				cause,
				advice:
					LISTEN_ADVICE.find(([reason]) => reasons.includes(reason))?.[1] ??
					'Set [network] listen to TCP multiaddrs such as /ip4/0.0.0.0/tcp/4101.',
			});
		}
		const { pubsub, metrics, violations, clock } = this.#components;
		joinTopics(pubsub, { topics: this.#topics, metrics, violations, clock }, (relay, bytes) =>
			handlers.gossip(relay, bytes),
		);
		announce();
		dialer.start();
		this.#scheduleRepair();
	}

	stop(): Promise<void> {
		this.#stopped ??= this.#stop();
		return this.#stopped;
	}

	async #stop(): Promise<void> {
		const { node, dialer, addressBook, stopping } = this.#components;
		this.#cancelRepair?.();
		dialer.stop();
		stopping();
		await addressBook.update();
		// Close gracefully first, because `node.stop()` destroys inbound sockets without sending GoAway.
		await Promise.all(node.getConnections().map((connection) => this.#close(connection)));
		await node.stop();
	}

	async publish(bytes: Uint8Array, topic: Topic = 'base'): Promise<void> {
		if (bytes.byteLength > limits.gossipBytes) {
			const meta = { bytes: bytes.byteLength, maxBytes: limits.gossipBytes };
			throw new PosterError('mesh-too-long', 'a gossip message is longer than allowed', { meta });
		}
		// The core starts before the network and stops after it. There are no peers to publish to then.
		if (this.#components.node.status !== 'started') return;
		await this.#components.pubsub.publish(this.#topics[topic], bytes);
		this.#components.metrics.count('poster_gossip_published_total');
	}

	peers(): readonly NodeId[] {
		// A removed member's connection takes a round trip to close.
		return [...this.#connections.keys()].filter((peer) => this.#components.membership.has(peer));
	}

	setMembers(members: readonly MeshMember[]): void {
		const { membership, dialer } = this.#components;
		membership.replace(members.map(({ id }) => id));
		for (const peer of this.#connections.keys()) if (!membership.has(peer)) void this.hangUp(peer);
		dialer.setMembers(members);
	}

	async probe(peer: NodeId, timeoutMs: number): Promise<boolean> {
		const connections = [...(this.#connections.get(peer) ?? [])];
		const signal = AbortSignal.timeout(timeoutMs);
		const answers = await Promise.all(connections.map((connection) => ping(connection, signal)));
		return answers.includes(true);
	}

	async hangUp(peer: NodeId): Promise<void> {
		await Promise.all([...(this.#connections.get(peer) ?? [])].map((connection) => this.#close(connection)));
	}

	bans(): readonly Ban[] {
		return this.#components.membership.bans();
	}

	pardon(peer: NodeId): boolean {
		const { membership, dialer, metrics } = this.#components;
		if (!membership.pardon(peer)) return false;
		metrics.gauge('poster_mesh_banned', membership.bans().length);
		dialer.repair();
		return true;
	}

	/** Aborts all connections to a banned peer. */
	drop(peer: NodeId): void {
		for (const connection of this.#connections.get(peer) ?? []) {
			this.#closing.add(connection);
			connection.abort(new PosterError('mesh-refused', 'peer dropped'));
		}
	}

	async #close(connection: Connection): Promise<void> {
		this.#closing.add(connection);
		// Abort the streams first. `close` waits for them and skips GoAway if one of them fails.
		const goodbye = new PosterError('mesh-closed', 'this node is closing the connection');
		for (const stream of [...connection.streams]) stream.abort(goodbye);
		try {
			await connection.close({ signal: AbortSignal.timeout(limits.closeMs) });
		} catch (error) {
			connection.abort(error instanceof Error ? error : new Error('close failed', { cause: error }));
		}
	}

	#opened(connection: Connection): void {
		if (this.#components.guests.adopt(connection)) return;
		const peer = nodeId(connection.remotePeer.toString());
		const { membership, violations, yamux, metrics } = this.#components;
		const open = this.#connections.get(peer);
		// The peer may have been removed or banned since the gater admitted it. Only inbound connections count towards its
		// quota.
		const cost = connection.direction === 'inbound' ? 1 : 0;
		const refused = membership.refusal(peer) !== undefined || !violations.spend(peer, 'noise', 'connections', cost);
		const tooMany = open !== undefined && open.size >= limits.connectionsPerPeer;
		if (tooMany) metrics.count('poster_mesh_refused_total', { reason: 'connections' });
		if (refused || tooMany) {
			connection.abort(
				new PosterError('mesh-refused', 'the peer is not a member, is banned or has too many connections'),
			);
			return;
		}
		yamux.owned(connection, peer);
		// The connection may already be closed, in which case no close event follows.
		if (connection.status !== 'open') return;
		connection.addEventListener('close', (event) => this.#closed(peer, connection, event));
		if (open === undefined) this.#connections.set(peer, new Set([connection]));
		else open.add(connection);
		this.#components.exchange.ask(connection);
		if (open !== undefined) return;
		this.#components.dialer.connected(peer);
		this.#components.log.info({ peer, address: connection.remoteAddr.toString() }, 'peer connected');
		this.#handlers?.connected(peer);
	}

	#closed(peer: NodeId, connection: Connection, event: StreamCloseEvent): void {
		const open = this.#connections.get(peer);
		open?.delete(connection);
		if (open === undefined || open.size > 0) return;
		this.#connections.delete(peer);
		// A killed process also closes its sockets, but it sends no GoAway.
		const orderly = this.#closing.has(connection) || (event.error === undefined && receivedGoAway(connection));
		const cause: DisconnectCause = orderly ? 'closed' : 'reset';
		this.#components.metrics.count('poster_mesh_disconnects_total', { cause });
		this.#components.log.info({ peer, cause }, 'peer disconnected');
		this.#components.dialer.disconnected(peer);
		this.#handlers?.disconnected(peer, cause);
	}

	#scheduleRepair(): void {
		this.#cancelRepair = this.#components.clock.after(limits.meshRepairMs, () => {
			this.#repair();
			this.#scheduleRepair();
		});
	}

	/**
	 * Periodically dials missing members, reopens gossip streams and exchanges addresses, in case an event was missed.
	 */
	#repair(): void {
		this.#components.announce();
		this.#components.dialer.repair();
		const connections = [...this.#connections.values()].flatMap((open) => [...open]);
		for (const open of this.#connections.values()) this.#repairGossip([...open]);
		const asked = connections[Math.floor(Math.random() * connections.length)];
		if (asked !== undefined) this.#components.exchange.ask(asked);
		const { metrics, membership, addressBook, log } = this.#components;
		addressBook.update().catch((error: unknown) => log.error({ error }, 'cannot update the address book'));
		metrics.gauge('poster_mesh_peers', this.#connections.size);
		metrics.gauge('poster_mesh_banned', membership.bans().length);
	}

	/**
	 * gossipsub opens one stream per peer and does not reopen it after a failure or when its connection closes. Running
	 * identify again makes libp2p offer it the remaining connection.
	 */
	#repairGossip(open: readonly Connection[]): void {
		const gossiping = open.some(({ streams }) =>
			streams.some(({ direction, protocol }) => direction === 'outbound' && GOSSIP_PROTOCOLS.includes(protocol)),
		);
		const connection = open.find(({ status }) => status === 'open');
		if (gossiping || connection === undefined) return;
		this.#components.metrics.count('poster_gossip_repairs_total');
		this.#components.identify.identify(connection).catch((error: unknown) => {
			this.#components.log.debug({ peer: connection.remotePeer.toString(), error }, 'identify failed');
		});
	}
}

/** By system error code. */
const LISTEN_ADVICE: readonly (readonly [reason: string, advice: string])[] = [
	['EADDRINUSE', 'Another process uses the port: choose another one in [network] listen, or stop that process.'],
	[
		'EADDRNOTAVAIL',
		'No interface on this machine has that address. Listen on 0.0.0.0 and put the public address in [network] announce.',
	],
	['EACCES', 'This user may not bind ports below 1024. Choose a higher port in [network] listen.'],
];

/** Extracts the line for each failed address from libp2p's error message. */
function refusals(cause: unknown): string {
	const message = cause instanceof Error ? cause.message : String(cause);
	const lines = message.split('\n').map((line) => line.trim());
	return lines.filter((line) => line.startsWith('/')).join('; ') || message;
}

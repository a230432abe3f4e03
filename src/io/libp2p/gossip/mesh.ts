/**
 * The mesh port on libp2p. It publishes gossip and tracks the connections to members.
 *
 * A node stays connected to its neighbours (domain/neighbours.ts), and gossips with them. Other members are dialled on
 * demand, and such a connection carries only requests. So it costs one handshake, adds no duplicate gossip, and can
 * close without disturbing gossipsub.
 *
 * If neighbours are down, the node may have too few gossip peers. It then starts gossip on some on-demand connections,
 * which we call substitutes.
 *
 * Each connection is wrapped in a `Link`. Two timers look after them: `#tick` finds hung peers and closes surplus
 * connections, and the slower `#repair` restores missing connections and gossip streams.
 */
import type { GossipSub } from '@chainsafe/libp2p-gossipsub';
import type { Identify } from '@libp2p/identify';
import type { Connection } from '@libp2p/interface';
import { assert, PosterError } from '../../../domain/errors.ts';
import { type NodeId, nodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { MIN_GOSSIP_PEERS } from '../../../domain/neighbours.ts';
import type { Ban, DisconnectCause, Mesh, MeshHandlers, MeshMember, Topic } from '../../../ports/mesh.ts';
import { bestFirst, hostOf, isLoopback } from '../connections/addresses.ts';
import type { Dialer, DialerComponents } from '../connections/dialer.ts';
import type { Guests } from '../connections/guests.ts';
import { closeConnection, Link, TICK_MS } from '../connections/link.ts';
import { type PeerExchange, ping } from '../connections/peer-exchange.ts';
import { localHostOf } from '../connections/socket.ts';
import type { Violations } from '../limits/violations.ts';
import { isUsable, receivedGoAway, type YamuxGuard } from '../limits/yamux-guard.ts';
import { patientTimeout } from '../patient-clock.ts';
import { joinTopics, type TopicNames } from './gossip.ts';

/** Connections per member, allowing for simultaneous dials and dead connections that have not timed out. */
export const CONNECTIONS_PER_PEER = 8;
/** Interval for reopening gossip streams, and for looking for missing neighbours and their substitutes. */
export const MESH_REPAIR_MS = 5_000;
/** Substitutes that one repair adds. */
const SUBSTITUTES_AT_ONCE = 2;
/** While no neighbour's address is needed, one in this many repairs runs a peer exchange, which also finds clones. */
const EXCHANGE_EVERY = 6;

export interface MeshComponents extends DialerComponents {
	readonly pubsub: GossipSub;
	readonly identify: Identify;
	readonly guests: Guests;
	readonly violations: Violations;
	readonly yamux: YamuxGuard;
	readonly dialer: Dialer;
	readonly exchange: PeerExchange;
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
	readonly #links = new Map<NodeId, Set<Link>>();
	/** This node's IP addresses that connections have used. */
	readonly #usedHosts = new Set<string | undefined>();
	#neighbours: readonly MeshMember[] = [];
	#repairs = 0;
	#ticks: NodeJS.Timeout | undefined;
	#handlers: MeshHandlers | undefined;
	#cancelRepair: (() => void) | undefined;
	#stopped: Promise<void> | undefined;

	constructor(components: MeshComponents, topics: TopicNames) {
		this.#components = components;
		this.#topics = topics;
		this.self = nodeId(components.node.peerId.toString());
	}

	addresses(): readonly string[] {
		const own = this.#components.node.getMultiaddrs().map(String);
		return bestFirst(own, (address) => this.#usedHosts.has(hostOf(address)) && !isLoopback(address));
	}

	addressesOf(peer: NodeId): Promise<readonly string[]> {
		return this.#components.dialer.addressesOf(peer);
	}

	async start(handlers: MeshHandlers): Promise<void> {
		assert(this.#handlers === undefined, 'the mesh starts once');
		this.#handlers = handlers;
		const { node, dialer, addressBook, exchange, announce } = this.#components;
		node.addEventListener('connection:open', ({ detail }) => this.#onOpened(detail));
		await addressBook.load();
		await exchange.register();
		try {
			await node.start();
		} catch (cause) {
			const reasons = listenFailures(cause);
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
		this.#ticks = setInterval(() => this.#tick(), TICK_MS);
		this.#scheduleRepair();
	}

	stop(): Promise<void> {
		this.#stopped ??= this.#stop();
		return this.#stopped;
	}

	async #stop(): Promise<void> {
		const { node, dialer, addressBook, stopping } = this.#components;
		this.#cancelRepair?.();
		clearInterval(this.#ticks);
		dialer.stop();
		stopping();
		await addressBook.update();
		// Close gracefully first, because `node.stop()` destroys inbound sockets without sending GoAway.
		for (const link of this.#usableLinks()) link.isClosing = true;
		await Promise.all(node.getConnections().map((connection) => closeConnection(connection, limits.goodbyeMs)));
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
		return [...this.#links.keys()].filter((peer) => this.#components.membership.has(peer));
	}

	isRefused(): boolean {
		return this.#components.dialer.isRefused() && !this.#usableLinks().some(({ wasHeard }) => wasHeard);
	}

	setMembers(members: readonly MeshMember[]): void {
		const { membership, dialer, addressBook } = this.#components;
		membership.replace(members.map(({ id }) => id));
		for (const peer of this.#links.keys()) if (!membership.has(peer)) void this.hangUp(peer);
		dialer.setMembers(members);
		addressBook.changed();
		this.#neighbours = members.filter(({ id }) => id !== this.self && dialer.linkOf(id) === 'neighbour');
	}

	async probe(peer: NodeId, timeoutMs: number): Promise<boolean> {
		const { dialer } = this.#components;
		using signal = patientTimeout(timeoutMs);
		const answers = await Promise.all(this.#linksTo(peer).map(({ connection }) => ping(connection, signal)));
		if (answers.includes(true)) return true;
		if (dialer.linkOf(peer) === 'neighbour') return false;
		const dialled = await dialer.connect(peer, signal).catch(() => undefined);
		return dialled !== undefined && (await ping(dialled, signal));
	}

	async canDial(member: MeshMember): Promise<boolean> {
		if (this.#linksTo(member.id).some(({ connection }) => connection.direction === 'outbound')) return true;
		const connection = await this.#components.dialer.dialAt(member).catch(() => undefined);
		if (connection !== undefined) void closeConnection(connection, limits.goodbyeMs);
		return connection !== undefined;
	}

	async hangUp(peer: NodeId): Promise<void> {
		await Promise.all(this.#linksTo(peer).map((link) => link.close(limits.goodbyeMs)));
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
		for (const link of this.#linksTo(peer)) {
			link.isClosing = true;
			link.connection.abort(new PosterError('mesh-refused', 'peer dropped'));
		}
	}

	#linksTo(peer: NodeId): Link[] {
		return [...(this.#links.get(peer) ?? [])];
	}

	#usableLinks(): Link[] {
		return [...this.#links.values()].flatMap((open) => [...open]).filter(({ connection }) => isUsable(connection));
	}

	#missingNeighbours(): MeshMember[] {
		return this.#neighbours.filter(({ id }) => !this.#links.has(id));
	}

	#minGossipPeers(): number {
		return Math.min(this.#neighbours.length, MIN_GOSSIP_PEERS);
	}

	#isOnDemand({ peer }: Link): boolean {
		return this.#components.dialer.linkOf(peer) === 'on-demand';
	}

	/** Only the side that dialled makes a connection a substitute, and ends that. So the two sides never disagree. */
	#maySubstitute(link: Link): boolean {
		return link.connection.direction === 'outbound' && this.#isOnDemand(link);
	}

	#onOpened(connection: Connection): void {
		if (this.#components.guests.adopt(connection)) return;
		const peer = nodeId(connection.remotePeer.toString());
		const { membership, violations, yamux, metrics } = this.#components;
		const open = this.#links.get(peer);
		// The peer may have been removed or banned since the gater admitted it. Only inbound connections count towards its
		// quota.
		const cost = connection.direction === 'inbound' ? 1 : 0;
		const refused = membership.refusal(peer) !== undefined || !violations.spend(peer, 'noise', 'connections', cost);
		const tooMany = open !== undefined && open.size >= CONNECTIONS_PER_PEER;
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
		this.#add(new Link(connection));
	}

	#add(link: Link): void {
		const { peer, connection } = link;
		const { dialer, log } = this.#components;
		const isFirst = !this.#links.has(peer);
		connection.addEventListener('close', () => this.#onClosed(link));
		this.#links.set(peer, new Set([...this.#linksTo(peer), link]));
		this.#usedHosts.add(localHostOf(connection));
		const isNeededAsSubstitute = this.#maySubstitute(link) && this.#links.size <= this.#minGossipPeers();
		if (!this.#isOnDemand(link) || isNeededAsSubstitute) void this.#startGossip(link);
		this.#closeAboveLimit();
		if (!isFirst) return;
		dialer.connected(peer, connection.remoteAddr);
		const level = this.#isOnDemand(link) ? 'debug' : 'info';
		log[level]({ peer, address: String(connection.remoteAddr) }, 'a peer connected');
		this.#handlers?.connected(peer);
	}

	#onClosed(link: Link): void {
		const { peer, connection } = link;
		const open = this.#links.get(peer);
		open?.delete(link);
		if (open === undefined || open.size > 0) return;
		this.#links.delete(peer);
		const isNeighbour = this.#neighbours.some(({ id }) => id === peer);
		const wasNeverUsed = !link.wasHeard && !isNeighbour;
		// A killed process also closes its sockets, but it sends no GoAway.
		const orderly = link.isClosing || receivedGoAway(connection) || wasNeverUsed;
		const cause: DisconnectCause = orderly ? 'closed' : 'reset';
		this.#components.metrics.count('poster_mesh_disconnects_total', { cause });
		this.#components.log[orderly && this.#isOnDemand(link) ? 'debug' : 'info']({ peer, cause }, 'a peer disconnected');
		const wasUnanswered = connection.direction === 'outbound' && !link.wasHeard && !link.isClosing;
		this.#components.dialer.disconnected(peer, wasUnanswered);
		this.#handlers?.disconnected(peer, cause);
	}

	#tick(): void {
		const isLarge = this.#components.membership.size >= limits.fullMeshPeers;
		for (const open of this.#links.values()) for (const link of open) link.tick(this.#isOnDemand(link), isLarge);
		this.#closeAboveLimit();
	}

	/**
	 * Closes idle on-demand connections while there are too many, and substitutes last. The choice is random. If we
	 * closed the least recently used, a caller that asks all members in turn would have to dial for every request.
	 */
	#closeAboveLimit(): void {
		const links = this.#usableLinks();
		if (links.length <= limits.fullMeshPeers) return;
		const ranked = links
			.filter((link) => link.isIdle && this.#isOnDemand(link))
			.map((link) => ({ link, rank: Number(link.isGossiping) + Math.random() }))
			.sort((a, b) => a.rank - b.rank);
		for (const { link } of ranked.slice(0, links.length - limits.fullMeshPeers)) void link.close();
	}

	#scheduleRepair(): void {
		this.#cancelRepair = this.#components.clock.after(MESH_REPAIR_MS, () => {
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
		for (const open of this.#links.values()) this.#repairPeer([...open].filter((link) => isUsable(link.connection)));
		this.#repairSubstitutes();
		const lacksAddress = this.#missingNeighbours().some(({ addresses }) => addresses.length === 0);
		if (++this.#repairs % EXCHANGE_EVERY === 0 || lacksAddress) {
			const links = this.#usableLinks();
			const asked = links[Math.floor(Math.random() * links.length)];
			if (asked !== undefined) this.#components.exchange.ask(asked.connection);
		}
		const { metrics, membership, addressBook, log } = this.#components;
		addressBook.update().catch((error: unknown) => log.error({ error }, 'cannot update the address book'));
		metrics.gauge('poster_mesh_peers', this.#links.size);
		metrics.gauge('poster_mesh_banned', membership.bans().length);
	}

	#repairPeer(open: readonly Link[]): void {
		const { exchange, metrics } = this.#components;
		const [first, second] = open;
		if (first === undefined) return;
		if (!this.#isOnDemand(first) && !open.some(({ isGossiping }) => isGossiping)) {
			// gossipsub opens one stream per peer and does not reopen it after a failure or when its connection closes.
			metrics.count('poster_gossip_repairs_total');
			void this.#startGossip(first);
		}
		// If both sides dialled at once, there are two connections. Only the node with the lower id closes one, because
		// otherwise each side might close a different one.
		if (second === undefined || first.peer < this.self) return;
		if (!exchange.isSameInstance(first.connection, second.connection)) return;
		void [first, second].find(({ isIdle, connection }) => isIdle && connection.streams.length === 0)?.close();
	}

	/** Adds substitutes while the node has too few gossip peers, and closes them once it has enough again. */
	#repairSubstitutes(): void {
		const surplus = this.#usableLinks().filter(({ isGossiping }) => isGossiping).length - this.#minGossipPeers();
		const toAdd = Math.min(-surplus, SUBSTITUTES_AT_ONCE);
		const candidates = this.#usableLinks().filter((link) => this.#maySubstitute(link));
		if (toAdd > 0) {
			const connected = candidates.filter(({ isGossiping }) => !isGossiping).slice(0, toAdd);
			for (const link of connected) void this.#startGossip(link);
			this.#components.dialer.dialSubstitutes(toAdd - connected.length);
		} else if (surplus > this.#missingNeighbours().length) {
			// We tolerate one extra gossip peer for each missing neighbour. Without this margin, nodes that lack neighbours
			// would keep closing and replacing each other's substitutes.
			const idleSubstitutes = candidates.filter((link) => link.isGossiping && link.isIdle);
			for (const link of idleSubstitutes.slice(0, surplus)) void link.close();
		}
	}

	/**
	 * Starts gossip on a connection by running the identify protocol. After that, libp2p offers the connection to
	 * gossipsub and the DHT, and the peer's gossipsub opens its own stream in return.
	 */
	async #startGossip(link: Link): Promise<void> {
		if (link.isIdentifying) return;
		link.isIdentifying = true;
		const { connection, peer } = link;
		const { exchange, identify } = this.#components;
		exchange.ask(connection);
		using signal = patientTimeout(limits.slowPeerMs);
		await identify.identify(connection, { signal }).catch((error: unknown) => {
			this.#components.log.debug({ peer, error }, 'a peer did not list its protocols');
		});
		link.isIdentifying = false;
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
function listenFailures(cause: unknown): string {
	const message = cause instanceof Error ? cause.message : String(cause);
	const lines = message.split('\n').map((line) => line.trim());
	return lines.filter((line) => line.startsWith('/')).join('; ') || message;
}

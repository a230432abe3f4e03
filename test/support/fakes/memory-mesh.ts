/**
 * In-memory Mesh, Streams and Directory ports. Nodes connect if they list each other as members. Delivery takes at
 * least one event loop turn, and stopped nodes receive nothing.
 */
import { hash } from 'node:crypto';
import { type MeshKey, meshKeyId } from '../../../src/codec/mesh-key.ts';
import { assert, PosterError } from '../../../src/domain/errors.ts';
import type { ActorId, NodeId } from '../../../src/domain/ids.ts';
import { limits } from '../../../src/domain/limits.ts';
import type { Clock } from '../../../src/ports/clock.ts';
import type { Directory } from '../../../src/ports/directory.ts';
import type { Ban, DisconnectCause, Mesh, MeshHandlers, MeshMember } from '../../../src/ports/mesh.ts';
import { systemClock } from '../system-clock.ts';
import { MemoryStreams } from './memory-streams.ts';

/** The delay before disconnected members reconnect. */
const RECONNECT_MS = 20;
/** The average wait for the next ping, and its timeout. */
const SILENCE_MS = limits.pingIntervalMs / 2 + limits.pingTimeoutMs;

export class MemoryNetwork {
	readonly #nodes = new Map<NodeId, MemoryNode>();
	/** The number of rules that drop a pair's packets, by `a b` with a < b. */
	readonly #silent = new Map<string, number>();
	readonly clock: Clock;

	constructor(clock: Clock = systemClock) {
		this.clock = clock;
	}

	/** A node replaces an earlier one with its id. `clock` is that of its process. */
	node(id: NodeId, clock: Clock = this.clock): MemoryNode {
		this.#nodes.get(id)?.kill();
		const node = new MemoryNode(this, id, clock);
		this.#nodes.set(id, node);
		return node;
	}

	get(id: NodeId): MemoryNode | undefined {
		return this.#nodes.get(id);
	}

	/**
	 * Drops the packets between two nodes until the returned function is called. Their connection lasts until a ping times
	 * out, and returns with a later dial.
	 */
	silence(a: NodeId, b: NodeId): () => void {
		const count = (change: number) => this.#silent.set(pair(a, b), (this.#silent.get(pair(a, b)) ?? 0) + change);
		count(1);
		this.clock.after(SILENCE_MS, () => this.isSilent(a, b) && this.unlink(a, b, 'reset'));
		return () => {
			count(-1);
			this.clock.after(limits.redialLastMs / 2, () => this.reconcile());
		};
	}

	isSilent(a: NodeId, b: NodeId): boolean {
		return this.#silent.size > 0 && (this.#silent.get(pair(a, b)) ?? 0) > 0;
	}

	reconcileSoon(): void {
		void this.clock.nextTurn().then(() => this.reconcile());
	}

	/** Connects every pair that may be connected and is not. */
	reconcile(): void {
		for (const a of this.#nodes.values()) {
			for (const b of this.#nodes.values()) {
				if (a.id < b.id && !this.isSilent(a.id, b.id) && a.accepts(b.id) && b.accepts(a.id) && a.sharesKey(b))
					link(a, b);
			}
		}
	}

	unlink(a: NodeId, b: NodeId, cause: DisconnectCause): void {
		this.#nodes.get(a)?.lost(b, cause);
		this.#nodes.get(b)?.lost(a, cause);
	}
}

function pair(a: NodeId, b: NodeId): string {
	return a < b ? `${a} ${b}` : `${b} ${a}`;
}

function link(a: MemoryNode, b: MemoryNode): void {
	if (a.peers.has(b.id)) return;
	a.found(b.id);
	b.found(a.id);
}

export class MemoryNode {
	readonly id: NodeId;
	readonly mesh: Mesh;
	readonly streams: MemoryStreams;
	readonly directory: Directory;
	readonly peers = new Set<NodeId>();
	readonly #network: MemoryNetwork;
	#members = new Set<NodeId>();
	#handlers: MeshHandlers | undefined;
	#seen = new Set<string>();
	#running = false;
	#keyIds = [''];
	readonly clock: Clock;
	/** Two nodes connect only if they have a mesh key in common. */
	readonly keys = {
		use: (keys: readonly MeshKey[]): void => {
			const before = this.#keyIds.join();
			this.#keyIds = keys.map(meshKeyId);
			if (this.#keyIds.join() !== before) this.#network.reconcileSoon();
		},
		isRefusedBy: (peer: NodeId): boolean => {
			const other = this.#network.get(peer);
			return other?.accepts(this.id) === true && !this.peers.has(peer) && !this.sharesKey(other);
		},
	};

	constructor(network: MemoryNetwork, id: NodeId, clock: Clock) {
		this.clock = clock;
		this.id = id;
		this.#network = network;
		this.mesh = new MemoryMesh(this);
		this.streams = new MemoryStreams(
			id,
			(peer) => (this.peers.has(peer) ? network.get(peer)?.streams : undefined),
			clock,
		);
		this.streams.isSilent = (peer) => network.isSilent(id, peer);
		this.directory = new MemoryDirectory(network, this);
	}

	/** Simulates SIGKILL. */
	kill(): void {
		this.#leave('reset');
	}

	async stop(): Promise<void> {
		this.#leave('closed');
	}

	start(handlers: MeshHandlers): void {
		assert(this.#handlers === undefined, 'the mesh starts once');
		this.#handlers = handlers;
		this.#running = true;
		this.#network.reconcileSoon();
	}

	sharesKey(other: MemoryNode): boolean {
		return this.#keyIds.some((id) => other.#keyIds.includes(id));
	}

	accepts(peer: NodeId): boolean {
		return this.#running && this.#members.has(peer) && peer !== this.id;
	}

	setMembers(members: readonly MeshMember[]): void {
		this.#members = new Set(members.map(({ id }) => id));
		for (const peer of this.peers) if (!this.#members.has(peer)) this.#network.unlink(this.id, peer, 'closed');
		this.#network.reconcileSoon();
	}

	hangUp(peer: NodeId): void {
		this.#network.unlink(this.id, peer, 'closed');
		this.#network.clock.after(RECONNECT_MS, () => this.#network.reconcile());
	}

	publish(bytes: Uint8Array): void {
		if (bytes.byteLength > limits.gossipBytes) {
			throw new PosterError('mesh-too-long', 'a gossip message is longer than allowed');
		}
		const id = hash('sha256', bytes);
		if (this.#seen.has(id)) return;
		this.#seen.add(id);
		this.#flood(id, Uint8Array.from(bytes));
	}

	#flood(id: string, bytes: Uint8Array): void {
		const lacking = [...this.peers]
			.map((peer) => this.#network.get(peer) as MemoryNode)
			.filter((to) => !to.#seen.has(id));
		if (lacking.length === 0) return;
		void this.#network.clock.nextTurn().then(() => {
			const reached = lacking.filter((to) => to.#takes(this.id, id));
			for (const to of reached) if (to.#handlers?.gossip(this.id, bytes) === 'accept') to.#flood(id, bytes);
		});
	}

	#takes(relay: NodeId, id: string): boolean {
		if (!this.peers.has(relay) || this.#network.isSilent(this.id, relay) || this.#seen.has(id)) return false;
		this.#seen.add(id);
		return true;
	}

	async probe(peer: NodeId, timeoutMs: number): Promise<boolean> {
		const isSilent = this.#network.isSilent(this.id, peer);
		await (isSilent ? this.clock.sleep(timeoutMs) : this.clock.nextTurn());
		return !isSilent && this.peers.has(peer);
	}

	found(peer: NodeId): void {
		this.peers.add(peer);
		this.#handlers?.connected(peer);
	}

	lost(peer: NodeId, cause: DisconnectCause): void {
		if (!this.peers.delete(peer)) return;
		this.streams.cut(peer);
		this.#handlers?.disconnected(peer, cause);
	}

	#leave(cause: DisconnectCause): void {
		if (!this.#running) return;
		this.#running = false;
		for (const peer of this.peers) this.#network.unlink(this.id, peer, cause);
	}
}

class MemoryMesh implements Mesh {
	readonly self: NodeId;
	readonly #node: MemoryNode;

	constructor(node: MemoryNode) {
		this.self = node.id;
		this.#node = node;
	}

	addresses(): readonly string[] {
		return [`/memory/${this.self}`];
	}

	async addressesOf(peer: NodeId): Promise<readonly string[]> {
		return [`/memory/${peer}`];
	}

	async start(handlers: MeshHandlers): Promise<void> {
		this.#node.start(handlers);
	}

	async stop(): Promise<void> {
		await this.#node.stop();
	}

	async publish(bytes: Uint8Array): Promise<void> {
		this.#node.publish(bytes);
	}

	peers(): readonly NodeId[] {
		return [...this.#node.peers];
	}

	setMembers(members: readonly MeshMember[]): void {
		this.#node.setMembers(members);
	}

	probe(peer: NodeId, timeoutMs: number): Promise<boolean> {
		return this.#node.probe(peer, timeoutMs);
	}

	async hangUp(peer: NodeId): Promise<void> {
		this.#node.hangUp(peer);
	}

	bans(): readonly Ban[] {
		return [];
	}

	pardon(): boolean {
		return false;
	}
}

class MemoryDirectory implements Directory {
	readonly #network: MemoryNetwork;
	readonly #node: MemoryNode;
	readonly #blocks = new Map<ActorId, ReadonlySet<number>>();

	constructor(network: MemoryNetwork, node: MemoryNode) {
		this.#network = network;
		this.#node = node;
	}

	provide(miner: ActorId, blocks: readonly number[]): void {
		this.#blocks.set(miner, new Set(blocks));
	}

	async find(miner: ActorId): Promise<readonly NodeId[]> {
		return [...this.#node.peers].filter((peer) => {
			const directory = this.#network.get(peer)?.directory;
			return directory instanceof MemoryDirectory && (directory.#blocks.get(miner)?.size ?? 0) > 0;
		});
	}
}

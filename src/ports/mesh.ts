import type { NodeId } from '../domain/ids.ts';

/**
 * The result of validating a gossip message.
 * - `ignore`: drop it without a penalty.
 * - `reject`: drop it and count a violation, because an honest peer would not have relayed it.
 * - `flood`: ban the relay, which exceeded its quota.
 */
export type GossipVerdict = 'accept' | 'ignore' | 'reject' | 'flood';

/** `reset`: the connection broke, as when a process is killed. `closed`: either side closed it gracefully. */
export type DisconnectCause = 'reset' | 'closed';

/** `base` is the default. */
export type Topic = 'base' | 'extensions';

export interface MeshMember {
	readonly id: NodeId;
	/** Multiaddrs to dial, may be empty for a member that dials us. */
	readonly addresses: readonly string[];
	/**
	 * - `neighbour`, the default: the node stays connected to it.
	 * - `on-demand`: a request dials it. The idle connection is closed when the node has more than `limits.fullMeshPeers`.
	 * - `kept`: a request dials it, and the connection stays. It may be the only way to reach the member.
	 */
	readonly link?: 'neighbour' | 'on-demand' | 'kept';
}

export interface MeshHandlers {
	/** Must return within a millisecond. Check encoding, membership, quota and signature, and queue any other work. */
	gossip(relay: NodeId, bytes: Uint8Array): GossipVerdict;
	connected(peer: NodeId): void;
	disconnected(peer: NodeId, cause: DisconnectCause): void;
}

/** A temporary ban of a member that violated the protocol. */
export interface Ban {
	readonly peer: NodeId;
	/** `garbage`, `flood-…` or `stream-too-long`. Also the label of `poster_mesh_bans_total`. */
	readonly reason: string;
	readonly leftMs: number;
	/** Consecutive bans. Each lasts twice as long as the previous one. */
	readonly times: number;
}

/** The gossip side of the network: topics, membership, liveness. */
export interface Mesh {
	readonly self: NodeId;
	/** Own listening multiaddrs, with the peer id. Those in use come first, and loopback and container bridges last. */
	addresses(): readonly string[];
	/** The multiaddrs at which this node dials a member, without the peer id. One that has worked comes first. */
	addressesOf(peer: NodeId): Promise<readonly string[]>;
	/** Call once. Rejects with `mesh-listen` if the listen address cannot be bound. */
	start(handlers: MeshHandlers): Promise<void>;
	stop(): Promise<void>;
	/**
	 * Publishes at most `limits.gossipBytes`, or rejects with `mesh-too-long`. It never waits for slow peers and succeeds
	 * without any. Duplicates are dropped.
	 */
	publish(bytes: Uint8Array, topic?: Topic): Promise<void>;
	/** Connected members. */
	peers(): readonly NodeId[];
	/**
	 * True if all neighbours keep refusing this node and no member accepts it. That is all that a removed member learns.
	 * One refusal is not enough: that member may have an old roster, while the others are down and must be reported.
	 */
	isRefused(): boolean;
	/**
	 * Replaces the member list. Other peers are disconnected and refused. Neighbours are dialled, and so are other members
	 * while the node lacks several neighbours.
	 */
	setMembers(members: readonly MeshMember[]): void;
	/** True if the peer answers a ping within `timeoutMs`. A member that is no neighbour is dialled if necessary. */
	probe(peer: NodeId, timeoutMs: number): Promise<boolean>;
	/** True if this node has dialled the connected member, or can dial it at these addresses. */
	canDial(member: MeshMember): Promise<boolean>;
	hangUp(peer: NodeId): Promise<void>;
	/** The current bans. A restart clears them. */
	bans(): readonly Ban[];
	/** Lifts a ban; false when there is none. */
	pardon(peer: NodeId): boolean;
}

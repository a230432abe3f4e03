/** The roster lists the members of the mesh and their roles. The operator signs it. */
import type { ActorId, Hex32, NodeId } from './ids.ts';

export const ROLES = ['chain', 'storage', 'prover', 'submitter', 'bootstrap'] as const;
export type Role = (typeof ROLES)[number];

export interface RosterMiner {
	readonly miner: ActorId;
	/** Key address (f1 or f3) that sends this miner's proofs and nothing else; no other miner of the roster has it. */
	readonly sender: string;
}

/**
 * The entry of a miner for which the mesh sends nothing. The format requires a unique address as the sender, so the
 * entry holds the miner's own address, which cannot sign.
 */
export function withoutSender(miner: ActorId): RosterMiner {
	return { miner, sender: `f0${miner}` };
}

export function hasSender({ miner, sender }: RosterMiner): boolean {
	return sender !== withoutSender(miner).sender;
}

export interface RosterPeer {
	readonly id: NodeId;
	/** Display name, unique in the roster. */
	readonly name: string;
	readonly site: string;
	/** From 1 to 64. The member's share of the work is proportional to its weight. */
	readonly weight: number;
	/** Maximum concurrent proofs. Peers ignore any further leases. */
	readonly slots: number;
	/** In the order of `ROLES`. */
	readonly roles: readonly Role[];
	/** Ascending; empty = every miner of the roster. */
	readonly miners: readonly ActorId[];
}

/** Adds or removes an operator key. A key that was current before the change signs it. */
export interface KeyChange {
	readonly action: 'add' | 'remove';
	readonly id: NodeId;
	readonly name: string;
	readonly signer: NodeId;
	/** In hex. It also covers the previous change, so changes cannot be dropped or reordered. */
	readonly signature: string;
}

/** Names the mesh key in force after a rotation. */
export interface RosterMeshKey {
	/** The first key of a mesh is generation 0, and each rotation adds one. */
	readonly generation: number;
	/** A hash that does not reveal the key. */
	readonly id: Hex32;
	/** The wall time until which a member with the previous key can catch up. */
	readonly graceEndsMs: number;
	/** The earlier keys that members still accept, each until its own wall time. */
	readonly older: readonly { readonly id: Hex32; readonly endsMs: number }[];
}

export interface Roster {
	/** StateNetworkName of the chain. */
	readonly network: string;
	/** Each edit adds one. */
	readonly version: number;
	/** Ascending by miner. */
	readonly miners: readonly RosterMiner[];
	/** Ascending by id. */
	readonly peers: readonly RosterPeer[];
	/** Every change since the mesh's first operator key, oldest first. Absent if there is none. */
	readonly keyChanges?: readonly KeyChange[];
	/** Absent until the first rotation. */
	readonly meshKey?: RosterMeshKey;
}

/** A roster has format 1 until it needs a field of format 2. */
export function rosterFormat({ keyChanges, meshKey }: Roster): 1 | 2 {
	return keyChanges === undefined && meshKey === undefined ? 1 : 2;
}

/** True if the member works for the miner, which must be in the roster. */
export function isAssigned({ miners }: Pick<RosterPeer, 'miners'>, miner: ActorId): boolean {
	return miners.length === 0 || miners.includes(miner);
}

export function isGranted(peer: Pick<RosterPeer, 'roles' | 'miners'>, role: Role, miner: ActorId): boolean {
	return peer.roles.includes(role) && isAssigned(peer, miner);
}

export function minerIds({ miners }: { readonly miners: readonly { readonly miner: ActorId }[] }): readonly ActorId[] {
	return miners.map(({ miner }) => miner);
}

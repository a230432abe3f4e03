/** The roster lists the members of the mesh and their roles. The operator signs it. */
import type { ActorId, NodeId } from './ids.ts';

export const ROLES = ['chain', 'storage', 'prover', 'submitter', 'bootstrap'] as const;
export type Role = (typeof ROLES)[number];

export interface RosterMiner {
	readonly miner: ActorId;
	/** Key address (f1 or f3) that sends this miner's proofs and nothing else; no other miner of the roster has it. */
	readonly sender: string;
}

/**
 * The entry of a miner for which the mesh sends nothing. Release 0.1 requires a unique address as the sender, so the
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

export interface Roster {
	/** StateNetworkName of the chain. */
	readonly network: string;
	/** The highest version wins. The lower hash breaks a tie. */
	readonly version: number;
	/** Ascending by miner. */
	readonly miners: readonly RosterMiner[];
	/** Ascending by id. */
	readonly peers: readonly RosterPeer[];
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

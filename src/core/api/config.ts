/** The inputs of `createState`. */

import type { ActorId, Hex32, NodeId } from '../../domain/ids.ts';
import type { PoStProofType } from '../../domain/proofs/proof.ts';
import type { Role, Roster } from '../../domain/roster.ts';

/** Restricts the partitions that a slot accepts. */
export interface SlotFilter {
	readonly slot: string;
	/** Null means every type that the node supports. */
	readonly proofTypes: readonly PoStProofType[] | null;
	/** Null means every miner. */
	readonly miners: readonly ActorId[] | null;
	/** The slot's prover reads sectors itself, so all of a partition's sectors must be stored on this node. */
	readonly readsOwnStorage: boolean;
}

export interface CoreConfig {
	readonly self: NodeId;
	/** The network name. It must equal the roster's. */
	readonly network: string;
	/** The latest accepted roster. `rosterHash` is the SHA-256 of its payload. */
	readonly roster: Roster;
	readonly rosterHash: Hex32;
	/** The configured roles. A role is effective only if the roster also grants it. */
	readonly roles: readonly Role[];
	/** The slots in service at startup, in order of preference. */
	readonly slots: readonly string[];
	/** Those of `slots` that prove only what the mesh's other slots cannot finish in time. */
	readonly reserveSlots?: readonly string[];
	/** A slot without a filter accepts all of `proofTypes`. */
	readonly slotFilters: readonly SlotFilter[];
	/** The WindowPoSt proof types that the slots support. */
	readonly proofTypes: readonly PoStProofType[];
	/** The SHA-256 of the sorted verifying key digests. Null if this node cannot verify. */
	readonly keys: Hex32 | null;
	/** The epoch duration. If null, it is learned from heads, starting at `epochMsGuess`. */
	readonly epochMs: number | null;
	readonly epochMsGuess: number;
	/**
	 * The incarnation for an empty store, 1 to 2^32 - 1. It is the Unix time, so that a node that lost its disk never
	 * reuses one.
	 */
	readonly firstIncarnation: number;
}

/** The store's entries at startup, in key order. The core ignores keys that it did not write. */
export type Recovered = Iterable<readonly [key: string, value: Uint8Array]>;

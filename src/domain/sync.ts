/** Anti-entropy messages. Peers compare digests and pull the statements that gossip lost. */
import type { Hex32, NodeId, WorkId } from './ids.ts';
import type { ChallengeKey } from './work.ts';

export interface Digest {
	readonly rosterVersion: number;
	readonly rosterHash: Hex32;
	/** Newest record known of each node, ascending by node. */
	readonly records: readonly { readonly node: NodeId; readonly incarnation: number; readonly sequence: number }[];
	/** Hash over all (node, miner, incarnation, sequence) of the holdings known. */
	readonly holdings: Hex32;
	/** One for each open challenge, ascending by key. */
	readonly challenges: readonly ChallengeDigest[];
	/** Ascending by author. Absent in protocol version 1, which release 0.1 speaks. */
	readonly extensions?: readonly ExtensionsDigest[];
}

export interface ExtensionsDigest {
	readonly author: NodeId;
	/** Hash over the versions of all stored extension statements of the author. */
	readonly hash: Hex32;
}

export interface ChallengeDigest {
	readonly key: ChallengeKey;
	/** Each hash covers the known statements in canonical order, so nodes with equal state have equal hashes. */
	readonly announcements: Hex32;
	readonly results: Hex32;
	readonly submissions: Hex32;
	readonly refusals: Hex32;
}

/** Describes the requester's state. The responder sends the statements that the requester lacks. */
export interface Pull {
	readonly roster: boolean;
	/** Nodes for which the responder has a newer record. */
	readonly records: readonly NodeId[];
	/** Holdings known already; null when not asked for. */
	readonly holdings: readonly HoldingsKnown[] | null;
	readonly challenges: readonly ChallengePull[];
	/** Absent in protocol version 1. */
	readonly extensions?: readonly ExtensionsPull[];
}

/** The extension statements of one author that the requester already has. */
export interface ExtensionsPull {
	readonly author: NodeId;
	readonly known: readonly { readonly key: string; readonly incarnation: number; readonly sequence: number }[];
}

export interface HoldingsKnown {
	readonly node: NodeId;
	readonly miner: number;
	readonly incarnation: number;
	readonly sequence: number;
}

/** The statements that the requester already has for one challenge. */
export interface ChallengePull {
	readonly key: ChallengeKey;
	/** First 8 bytes of the hashes of the ANN and TOMB statements known, as 16 hex digits, ascending. */
	readonly announcements: readonly string[];
	/** The best known result per partition: the first 8 bytes of its hash as 16 hex digits. */
	readonly results: readonly { readonly work: WorkId; readonly hash: string }[];
	/** First 8 bytes of SHA-256 of the signed bytes of each submission, ascending. */
	readonly submissions: readonly string[];
	/** First 8 bytes of the hash of each REF statement, ascending. */
	readonly refusals: readonly string[];
}

/** The unit of work is one partition of one deadline under one challenge. */
import type { ActorId, DeadlineIndex, Epoch, Hex32, PartitionIndex, WorkId } from './ids.ts';
import type { PoStProofType } from './proofs/proof.ts';

/**
 * `post` is due on chain, and only it is submitted. `dry` is an operator's dry run, which has the lowest priority.
 * `request` is a proof for an outside system. It has no deadline index, and its `close` is a local estimate.
 */
export const WORK_KINDS = ['post', 'dry', 'request'] as const;
export type WorkKind = (typeof WORK_KINDS)[number];

/** The values that all partitions of a deadline share. */
export interface Challenge {
	readonly kind: WorkKind;
	/** Distinguishes dry runs and requests. Always 0 for `post`. */
	readonly nonce: number;
	readonly miner: ActorId;
	readonly periodStart: Epoch;
	readonly deadline: DeadlineIndex;
	/** Epoch of the randomness. */
	readonly challenge: Epoch;
	readonly open: Epoch;
	readonly close: Epoch;
	/** Byte 31 masked. */
	readonly randomness: Hex32;
	readonly proofType: PoStProofType;
}

/** One partition that is due under a challenge. */
export interface DuePartition {
	readonly partition: PartitionIndex;
	readonly sectorCount: number;
	/** SHA-256 of the manifest's canonical bytes. */
	readonly sectorRoot: Hex32;
}

export interface WorkItem extends Challenge, DuePartition {
	readonly id: WorkId;
	/** Identifies the challenge. All partitions of the deadline share it. */
	readonly key: ChallengeKey;
}

/** 32 hex digits: the first 16 bytes of a hash over the network and every field of a challenge. */
export type ChallengeKey = string & { readonly challengeKey: unique symbol };
export const challengeKeyOf = (value: string): ChallengeKey => value as ChallengeKey;

/**
 * Three statements that members gossip (envelope.ts). A result (RES) carries a partition's finished proof. In a refusal
 * (REF), a storage node reports the sectors that it cannot read, which justifies a result that skips them. Its holdings
 * (HOLD) list the sectors that it stores.
 */
import { limits } from '../../domain/limits.ts';
import { PROOF_BYTES } from '../../domain/proofs/proof.ts';
import * as wire from './wire.ts';

/** RLE+ size of any subset of a partition. Widely spaced sectors take 10 bytes each. */
const PARTITION_SET_BYTES = 24 * 1024;

/** A set of sectors of one partition. */
export const PARTITION_SECTORS = wire.bitfield({
	maxBytes: PARTITION_SET_BYTES,
	maxRuns: limits.manifestSectors,
	maxSize: limits.manifestSectors,
});

export type Result = wire.Value<typeof RESULT>;
export const RESULT = wire.tuple({
	work: wire.work,
	proof: wire.bytes(PROOF_BYTES),
	/** Sectors of the manifest that the proof skips. */
	skipped: PARTITION_SECTORS,
	/** Signed REF envelopes that back the skips, at most one per holder, ascending by holder. */
	refusals: wire.list(wire.bytes(1, limits.refusalBytes), limits.resultRefusals),
	/** Wall time of the proof. */
	proveMs: wire.u32,
});

/**
 * Reports that two attempts to read `sectors` failed. The first was in epoch `first`. The second was in the envelope's
 * epoch, at least one epoch later. Only the newest refusal per holder and partition counts.
 */
export type Refusal = wire.Value<typeof REFUSAL>;
export const REFUSAL = wire.tuple({
	work: wire.work,
	sectors: PARTITION_SECTORS,
	first: wire.epoch,
});

/** HOLD: the exact sectors of one miner that a storage node holds now. The newest replaces all older ones. */
export type Holdings = wire.Value<typeof HOLDINGS>;
export const HOLDINGS = wire.tuple({
	miner: wire.miner,
	sectors: wire.bitfield({
		maxBytes: limits.bitfieldBytes,
		maxRuns: limits.bitfieldRuns,
		maxSize: limits.bitfieldMembers,
	}),
});

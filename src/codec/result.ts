/** RES carries a finished proof. REF reports sectors that a storage node cannot read. */
import { limits } from '../domain/limits.ts';
import { PROOF_BYTES } from '../domain/proof.ts';
import * as wire from './wire.ts';

/** A set of sectors of one partition. */
export const PARTITION_SECTORS = wire.bitfield({
	maxBytes: limits.partitionSetBytes,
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

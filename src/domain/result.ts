/** RES carries a finished proof. REF reports sectors that a storage node cannot read. */
import type { Bitfield } from './bitfield.ts';
import type { ActorId, Epoch, WorkId } from './ids.ts';

export interface Result {
	readonly work: WorkId;
	/** Exactly `PROOF_BYTES`. */
	readonly proof: Uint8Array;
	/** Sectors of the manifest that the proof skips. */
	readonly skipped: Bitfield;
	/** Signed REF envelopes that back the skips, at most one per holder, ascending by holder. */
	readonly refusals: readonly Uint8Array[];
	/** Wall time of the proof. */
	readonly proveMs: number;
}

/**
 * Reports that two attempts to read `sectors` failed. The first was in epoch `first`. The second was in the envelope's
 * epoch, at least one epoch later. Only the newest refusal per holder and partition counts.
 */
export interface Refusal {
	readonly work: WorkId;
	readonly sectors: Bitfield;
	readonly first: Epoch;
}

/** HOLD: the exact sectors of one miner that a storage node holds now. The newest replaces all older ones. */
export interface Holdings {
	readonly miner: ActorId;
	readonly sectors: Bitfield;
}

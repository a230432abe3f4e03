/** Requests for vanilla proofs, and the reasons why they fail. */
import { limits } from '../../domain/limits.ts';
import { SECTOR_FIELDS } from './manifest.ts';
import * as wire from './wire.ts';

/** These values and the sector number determine a sector's challenges. */
export type SectorChallenge = wire.Values<typeof CHALLENGE_FIELDS>;
export const CHALLENGE_FIELDS = {
	proofType: wire.windowProofType,
	miner: wire.miner,
	/** A field element: the two highest bits of its last byte are clear. */
	randomness: wire.randomness,
};

export const VANILLA_REQUEST = wire.tuple({
	...CHALLENGE_FIELDS,
	/** Ascending, at least one, at most one partition. */
	sectors: wire.nonEmpty(wire.set(wire.tuple(SECTOR_FIELDS), limits.manifestSectors, ({ number }) => number)),
});

export interface VanillaRequest extends wire.Value<typeof VANILLA_REQUEST> {
	/** Leaves to prove instead of those that the randomness selects. Only local storage supports this. */
	readonly challenges?: readonly number[];
}

/**
 * The native worker's failure reasons (docs/development/worker-protocol.md), in wire order. `unavailable` says nothing about the
 * sector's health: retry, or ask another holder.
 */
export const SECTOR_FAILURES = ['missing', 'short', 'unreadable', 'mismatch', 'failed', 'unavailable'] as const;
export type SectorFailure = (typeof SECTOR_FAILURES)[number];

/** The code under which the core learns of a failed local read while the sector's files are still being written. */
export const ARRIVING = 'arriving';

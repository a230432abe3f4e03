/**
 * Reads and writes `PostSectorChallenge` of Lotus's storage/sealer/storiface, which Curio shares. It names one sector
 * and the leaves to prove. The mesh passes randomness instead of leaves, so this file also derives the leaves.
 */
import { hash } from 'node:crypto';
import { z } from 'zod';
import { commROfSealedCid, sealedCidOfCommR } from '../../codec/chain/cid.ts';
import type { ManifestSector } from '../../codec/mesh/manifest.ts';
import type { SectorChallenge } from '../../codec/mesh/vanilla.ts';
import type { SectorNumber } from '../../domain/ids.ts';
import { type PoStProofType, proofShape } from '../../domain/proofs/proof.ts';
import { sectorField } from '../input.ts';

/** Filecoin numbers its proof types in groups of five, one for each sector size. Seal proofs 5 to 9 are V1_1. */
const SECTOR_SIZES = 5;

export const challengedSector = z
	.object({
		SectorNumber: sectorField,
		SealedCID: z.object({ '/': z.string().max(128) }),
		Challenge: z.array(z.int().min(0)).nullish(),
		Update: z.boolean().default(false),
	})
	.transform(({ SectorNumber, SealedCID, Challenge, Update }) => ({
		sector: { number: SectorNumber, commR: commROfSealedCid(SealedCID['/']), updated: Update },
		challenges: Challenge ?? [],
	}));

/** How many leaves of a sector the protocol challenges, and how many 32-byte leaves the sector has. */
export function challengeShape(proofType: PoStProofType): { readonly count: number; readonly leaves: number } {
	const { kind, sectorSize } = proofShape(proofType);
	return { count: kind === 'window' ? 10 : 66, leaves: sectorSize / 32 };
}

/** The challenged leaves, as in `generate_leaf_challenge` of storage-proofs-post. */
export function leafChallenges({ proofType, randomness }: SectorChallenge, sector: SectorNumber): number[] {
	const { count, leaves } = challengeShape(proofType);
	// The hash input is the randomness (32 bytes), the sector number (u64) and the challenge's index (u64).
	const input = Buffer.alloc(48);
	input.write(randomness, 'hex');
	input.writeBigUInt64LE(BigInt(sector), 32);
	return Array.from({ length: count }, (_, index) => {
		input.writeUInt32LE(index, 40);
		return Number(hash('sha256', input, 'buffer').readBigUInt64LE() % BigInt(leaves));
	});
}

export function encodeSector(challenge: SectorChallenge, { number, commR, updated }: ManifestSector): object {
	return {
		// The V1_1 seal proof of this size. A storage machine takes only the sector size from it.
		SealProof: SECTOR_SIZES + (challenge.proofType % SECTOR_SIZES),
		SectorNumber: number,
		SealedCID: { '/': sealedCidOfCommR(commR) },
		Challenge: leafChallenges(challenge, number),
		Update: updated,
	};
}

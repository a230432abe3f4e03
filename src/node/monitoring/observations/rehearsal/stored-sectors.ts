/**
 * Helps to choose sectors for a sample. Without a chain node, a prover gets a few sectors and their commitments from
 * the storage node itself, with the query `STORED_SECTORS`.
 *
 * Invariant: `randomSectors` picks by position, so every sector is equally likely, whatever gaps the numbers have.
 *
 * Example: among the sectors 1 to 3 and 900, the positions 0 and 3 give the sectors 1 and 900.
 */
import { z } from 'zod';
import { Bitfield } from '../../../../domain/bitfield.ts';
import { hex32 } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { isWindowProofType } from '../../../../domain/proofs/proof.ts';
import type { Random } from '../../../../ports/random.ts';
import { count, list, sectorId, u53 } from '../../../base/messaging/bounds.ts';
import { query } from '../../../base/messaging/fields.ts';
import { MINER_NODES } from '../../../base/messaging/queries.ts';

/** No sector has this commitment. It is not zero, which rust-fil-proofs refuses before it reads a file. */
export const NO_COMMITMENT = hex32('01'.padEnd(64, '0'));

const proofType = count.refine(isWindowProofType);
const Request = z.object({ miner: u53, proofTypes: list(proofType, limits.queryItems) });
const Response = z.object({
	proofType,
	sectors: list(z.object({ number: sectorId, commR: z.hex().length(64) }), limits.rehearsalPoolSectors),
});

/** Random sectors of the miner. The response is null if none can be read with one of the proof types. */
export const STORED_SECTORS = query('stored-sectors', MINER_NODES, Request, Response.nullable());

/** At most `wanted` of the sectors. */
export function randomSectors(random: Random, sectors: Bitfield, wanted: number): Bitfield {
	if (sectors.size <= wanted) return sectors;
	const positions = new Set<number>();
	while (positions.size < wanted) positions.add(random.below(sectors.size));
	return Bitfield.of([...positions].map((position) => sectorAt(sectors, position)));
}

function sectorAt({ bounds }: Bitfield, position: number): number {
	for (let i = 0, left = position; ; i += 2) {
		const start = bounds[i] as number;
		const end = bounds[i + 1] as number;
		if (left < end - start) return start + left;
		left -= end - start;
	}
}

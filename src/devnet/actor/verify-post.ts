/**
 * Verifies a WindowPoSt as the chain does. The sectors of all partitions are sorted and split into partition-size
 * chunks, with one proof per chunk. Sources: builtin-actors `verify_windowed_post`, filecoin-proofs-api
 * `post::verify_window_post`.
 */
import type { Bitfield } from '../../domain/bitfield.ts';
import { assert } from '../../domain/errors.ts';
import { PROOF_BYTES } from '../../domain/proofs/proof.ts';
import type { ProvenSector, Verification } from '../../ports/verifier.ts';
import type { CallContext } from './context.ts';
import { findSector } from './sector-table.ts';
import type { Miner } from './state.ts';

/** `good` holds the partitions' sectors minus the ignored ones. It must not be empty. */
export async function verifyWindowPost(
	context: CallContext,
	miner: Miner,
	challengeEpoch: number,
	good: Bitfield,
	proof: Uint8Array,
): Promise<Verification> {
	const sectors = [...good].map((number) => provenSector(miner, number));
	assert(sectors.length > 0, 'a proof covers at least one sector');
	const chunks = Math.ceil(sectors.length / miner.partitionSectors);
	const expected = chunks * PROOF_BYTES;
	if (proof.length !== expected) {
		return { ok: false, detail: `expected exactly ${expected} bytes but got ${proof.length}` };
	}
	const randomness = context.postChallenge(miner.id, challengeEpoch);
	for (let i = 0; i < chunks; i++) {
		const verification = await context.verify(
			{
				proofType: miner.proofType,
				miner: miner.id,
				randomness,
				sectors: sectors.slice(i * miner.partitionSectors, (i + 1) * miner.partitionSectors),
			},
			proof.subarray(i * PROOF_BYTES, (i + 1) * PROOF_BYTES),
		);
		if (!verification.ok) return verification;
	}
	return { ok: true };
}

function provenSector(miner: Miner, number: number): ProvenSector {
	const sector = findSector(miner.sectors, number);
	assert(sector !== undefined, 'a partition holds only sectors of its miner');
	return { number: sector.number, commR: sector.commR };
}

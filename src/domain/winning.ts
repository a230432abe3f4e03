/** The WinningPoSt challenge of a block, and the requests that members exchange to prove it. */
import type { ActorId, Hex32, SectorNumber } from './ids.ts';
import type { PoStProofType } from './proof.ts';

export interface WinningChallenge {
	/** 0 to 4. */
	readonly proofType: PoStProofType;
	readonly miner: ActorId;
	/** Byte 31 masked. */
	readonly randomness: Hex32;
	/** The sector that the block's randomness chose. */
	readonly sector: { readonly number: SectorNumber; readonly commR: Hex32 };
}

export type WinningRequest =
	| { readonly kind: 'open'; readonly challenge: WinningChallenge }
	| { readonly kind: 'offer'; readonly proofType: PoStProofType; readonly miner: ActorId }
	| {
			readonly kind: 'prove';
			readonly challenge: WinningChallenge;
			readonly vanilla: Uint8Array;
			/** The prover refuses if more proofs than this are ahead of it. Release 0.5 does not have the field. */
			readonly maxAhead?: number;
	  };

export interface SectorRead {
	readonly vanilla: Uint8Array;
	/** The storage path that holds the sector, if the source names it. */
	readonly path?: string | undefined;
}

/** Proofs that an outside system requests, such as lotus-miner, Curio or Damocles. The mesh never submits them. */
import type { ActorId, Hex32, SectorNumber } from '../domain/ids.ts';
import type { ManifestSector } from '../domain/manifest.ts';
import type { PoStProofType } from '../domain/proof.ts';

export type ProofRequest = {
	/** The adapter, for logs and metrics: `lotus`, `curio`, `damocles` or `control`. */
	readonly source: string;
	readonly proofType: PoStProofType;
	readonly miner: ActorId;
	/** The service masks byte 31. */
	readonly randomness: Hex32;
} & (
	| {
			/** At most one partition, in any order. Repeated sectors count once. The mesh's storage nodes read them. */
			readonly sectors: readonly ManifestSector[];
	  }
	| {
			/** One vanilla proof per sector. Each contains its sector number and comm_r. */
			readonly vanilla: readonly Uint8Array[];
	  }
);

export interface WindowProof {
	/** A verified proof, or null if any sector was skipped. The caller then asks again without those. */
	readonly proof: Uint8Array | null;
	/** Sectors that no storage node could read, ascending. Always empty for ready vanilla proofs. */
	readonly skipped: readonly SectorNumber[];
}

/**
 * Equal requests share one proof, which is cancelled when the last caller aborts. Methods reject with the signal's
 * reason, or with a `PosterError` whose message and advice are safe to pass to the caller: `request-invalid`,
 * `request-unknown-miner`, `request-unsupported`, `request-too-many`, `request-no-prover`, `request-timeout`,
 * `request-removed`, `request-no-storage`, `proof-type` or `winning-…`.
 */
export interface ProofService {
	proveWindow(request: ProofRequest, signal: AbortSignal): Promise<WindowProof>;
	/** Takes exactly one sector or vanilla proof, and returns the verified proof. */
	proveWinning(request: ProofRequest, signal: AbortSignal): Promise<Uint8Array>;
	/**
	 * The slots in service, busy or idle, on reachable provers that accept such requests. Without a miner, it counts
	 * those of any miner. It is cheap enough to poll every second.
	 */
	slots(kind: 'window' | 'winning', miner?: ActorId, proofType?: PoStProofType): number;
	/** False if requests for this miner must supply vanilla proofs. */
	hasStorage(miner: ActorId): boolean;
	/** Whether reachable storage nodes list all of the sectors. Otherwise a request may wait minutes for one. */
	holds(miner: ActorId, sectors: readonly SectorNumber[]): boolean;
	/** The miners for which this node accepts requests. */
	miners(): readonly ActorId[];
}

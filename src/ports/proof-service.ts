/** Proofs that an outside system requests, such as lotus-miner, Curio or Damocles. The mesh never submits them. */
import type { ManifestSector } from '../codec/mesh/manifest.ts';
import type { ActorId, Hex32, SectorNumber } from '../domain/ids.ts';
import type { PoStProofType } from '../domain/proof.ts';

export type ProofRequest = {
	/** The adapter: `lotus`, `curio`, `damocles` or `control`. It selects the `CallerTimes`. */
	readonly source: string;
	readonly proofType: PoStProofType;
	readonly miner: ActorId;
	/** The service masks byte 31. */
	readonly randomness: Hex32;
	/** The caller has another prover. So a WindowPoSt call fails if the mesh stalls, keeps failing or cannot finish. */
	readonly hasFallback?: boolean;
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
 * `gathered`: a prover holds all the vanilla proofs. `stalled`: a prover failed to get some from the mesh's storage, and
 * the request goes on. Each change is reported, and a result may come without either.
 */
export type WindowProgress = 'gathered' | 'stalled';

/**
 * What the mesh has for a caller with a fallback. `offered`: some slot's latest proof verified in time, and the slowest
 * of those took `proofEpochs`. Otherwise the slots in service have failed, have not proved yet, or do not exist.
 */
export type Offer =
	| { readonly state: 'offered'; readonly proofEpochs: number }
	| { readonly state: 'withdrawn' | 'untested' | 'absent' };

/**
 * Equal requests share one proof, which is cancelled when the last caller aborts. Methods reject with the signal's
 * reason, or with a `PosterError` whose message and advice are safe to pass to the caller: `request-invalid`,
 * `request-unknown-miner`, `request-unsupported`, `request-too-many`, `request-no-prover`, `request-timeout`,
 * `request-removed`, `request-no-storage`, `node-stopped`, `proof-type` or `winning-…`.
 */
export interface ProofService {
	proveWindow(
		request: ProofRequest,
		signal: AbortSignal,
		onProgress?: (progress: WindowProgress) => void,
	): Promise<WindowProof>;
	/**
	 * Takes exactly one sector or vanilla proof, and returns the verified proof. `read` is the caller's own source of
	 * the vanilla proof, which races the mesh's storage nodes. A node that is stopping still takes these calls.
	 */
	proveWinning(
		request: ProofRequest,
		signal: AbortSignal,
		read?: (signal: AbortSignal) => Promise<Uint8Array>,
	): Promise<Uint8Array>;
	/**
	 * The slots in service, busy or idle, on reachable provers that accept such requests. Without a miner, it counts
	 * those of any miner. It is 0 while this node stops, and cheap enough to poll every second.
	 */
	slots(kind: 'window' | 'winning', miner?: ActorId, proofType?: PoStProofType): number;
	offer(kind: 'window' | 'winning', miner: ActorId, proofType: PoStProofType): Offer;
	/** How long a WindowPoSt caller should wait for absent provers to return. It is 0 while this node stops. */
	retryMs(): number;
	/** False if requests for this miner must supply vanilla proofs, or a source of them. */
	hasStorage(miner: ActorId): boolean;
	/** Whether reachable storage nodes list all of the sectors. Otherwise a request may wait minutes for one. */
	holds(miner: ActorId, sectors: readonly SectorNumber[]): boolean;
	/** The miners for which this node accepts requests. */
	miners(): readonly ActorId[];
}

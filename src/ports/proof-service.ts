/** Proofs that an outside system requests, such as lotus-miner, Curio or Damocles. The mesh never submits them. */
import type { ManifestSector } from '../codec/mesh/manifest.ts';
import type { ActorId, Hex32, SectorNumber } from '../domain/ids.ts';
import type { PoStProofType } from '../domain/proofs/proof.ts';

export type ProofRequest = {
	/** The adapter: `lotus`, `curio`, `damocles` or `control`. It selects the `CallerTimes`. */
	readonly source: string;
	readonly proofType: PoStProofType;
	readonly miner: ActorId;
	/** As the caller sent it. The service clears the two highest bits of the last byte, to make it a field element. */
	readonly randomness: Hex32;
	/**
	 * True if the caller can turn to another prover. A WindowPoSt call then fails as soon as the mesh stalls, keeps
	 * failing or cannot finish, so that the caller still has time for that.
	 */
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
 * Whether a caller that has another prover should rely on the mesh.
 * - `offered`: the latest proof of at least one slot verified in time. The slowest of those took `proofEpochs`.
 * - `withdrawn`: the slots in service have failed, or a spool or verifier that they need, or they have fallen behind
 *   during the current deadline.
 * - `overloaded`: even at their usual speed, they would miss the close of the miner's current deadline.
 * - `untested`: they have not made a proof yet.
 * - `absent`: no slot is in service.
 */
export type Offer =
	| { readonly state: 'offered'; readonly proofEpochs: number }
	| { readonly state: 'withdrawn' | 'overloaded' | 'untested' | 'absent' };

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

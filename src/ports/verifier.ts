import type { ActorId, Hex32, SectorNumber } from '../domain/ids.ts';
import type { PoStProofType } from '../domain/proofs/proof.ts';

export interface ProvenSector {
	readonly number: SectorNumber;
	readonly commR: Hex32;
	/** True if the replica is stored in `update`. Only provers that read sector files need it. Absent if unknown. */
	readonly updated?: boolean;
}

export interface PostStatement {
	readonly proofType: PoStProofType;
	readonly miner: ActorId;
	/** Canonical field element: byte 31 already masked with 0x3f. */
	readonly randomness: Hex32;
	/** Ascending; without the skipped ones. */
	readonly sectors: readonly ProvenSector[];
}

export interface Verification {
	readonly ok: boolean;
	/** The reason for a failure, for logs. */
	readonly detail?: string;
}

export interface VerifyingKey {
	/** File name, `….vk`. */
	readonly name: string;
	readonly proofType: PoStProofType;
	readonly sha256: Hex32;
	/** True when the digest is the published one of the trusted setup. */
	readonly published: boolean;
}

/** An invalid proof gives `ok: false`. Methods reject only with `verifier-no-key` or `verifier-unavailable`. */
export interface Verifier {
	verifyPost(statement: PostStatement, proof: Uint8Array, signal?: AbortSignal): Promise<Verification>;
	/** `kind` 1 secp256k1, 2 BLS; `address` = payload bytes of the f1 or f3 address. */
	verifySignature(kind: 1 | 2, address: Uint8Array, message: Uint8Array, signature: Uint8Array): Promise<Verification>;
	/** Also rejects with `native-refused` if the worker's version is incompatible. */
	keys(): Promise<readonly VerifyingKey[]>;
	close(): Promise<void>;
}

/** REC: a node's heartbeat record. The record with the highest (incarnation, sequence) replaces all others. */
import type { Bitfield } from './bitfield.ts';
import type { Hex32, NodeId, SectorNumber, WorkId } from './ids.ts';
import type { Lease, ReleaseReason } from './lease.ts';
import type { PoStProofType } from './proof.ts';
import type { ChallengeKey } from './work.ts';

/** Nearest-rank percentiles of the proof time on one device model of a node. */
export interface ProofEstimate {
	readonly proofType: PoStProofType;
	/** The driver's device name, or `cpu`. Empty if the estimate covers all devices. */
	readonly device: string;
	readonly p50Ms: number;
	readonly p95Ms: number;
	readonly p99Ms: number;
}

export function estimateKey({ proofType, device }: Pick<ProofEstimate, 'proofType' | 'device'>): string {
	return `${String(proofType).padStart(10, '0')}/${device}`;
}

/** States that a skipped sector is readable. The enclosing record's signature covers it. */
export interface Objection {
	readonly work: WorkId;
	readonly sector: SectorNumber;
	/** The node that can serve the sector: the objecting node, or the holder that served it to a submitter. */
	readonly holder: NodeId;
}

export interface NodeRecord {
	readonly rosterVersion: number;
	readonly rosterHash: Hex32;
	/** `slots` counts the proving slots in service. `idle` counts the free ones. */
	readonly slots: number;
	readonly idle: number;
	/** Local health from 0 (good) to 8 (bad), based on how late this node's ticks and probes run. */
	readonly health: number;
	/** True if the envelope's epoch comes from a full node that answered within the last 95 s. */
	readonly chain: boolean;
	/** False until the first sync after start is complete. */
	readonly synced: boolean;
	/** SHA-256 over the sorted digests of the verifying keys in use; null on a node that verifies nothing. */
	readonly keys: Hex32 | null;
	/** Ascending by `estimateKey`. */
	readonly estimates: readonly ProofEstimate[];
	/** Ascending by work id. Omitting a lease from a newer record releases it. */
	readonly leases: readonly Lease[];
	/** Recently released leases, ascending by work id. The reason is displayed and affects the next claim's ranking. */
	readonly ended: readonly { readonly work: WorkId; readonly reason: ReleaseReason }[];
	/** Partitions for which this node has persisted a verified result of every open job that it knows. */
	readonly have: readonly { readonly key: ChallengeKey; readonly partitions: Bitfield }[];
	/**
	 * Persisted submissions that are still replicated, newest first. Each is the first 8 bytes of the signed message's
	 * SHA-256.
	 */
	readonly submissions: readonly string[];
	readonly objections: readonly Objection[];
	/** Peers whose connection to this node was reset within the last seconds. */
	readonly suspects: readonly NodeId[];
}

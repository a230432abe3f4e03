/** REC: a node's heartbeat record. The record with the highest (incarnation, sequence) replaces all others. */
import { limits } from '../../domain/limits.ts';
import { LEASE, RELEASE_REASONS } from './lease.ts';
import * as wire from './wire.ts';

/** The proof time on one device model of a node. `p95Ms` is its planning time (core/slots/planning-time.ts). */
export type ProofEstimate = wire.Value<typeof ESTIMATE>;
const ESTIMATE = wire.tuple({
	proofType: wire.u32,
	/** The driver's device name, or `cpu`. Empty if the estimate covers all devices. */
	device: wire.text(limits.deviceChars),
	p50Ms: wire.u32,
	p95Ms: wire.u32,
	p99Ms: wire.u32,
});

export function estimateKey({ proofType, device }: Pick<ProofEstimate, 'proofType' | 'device'>): string {
	return `${String(proofType).padStart(10, '0')}/${device}`;
}

/** States that a skipped sector is readable. The enclosing record's signature covers it. */
export type Objection = wire.Value<typeof OBJECTION>;
const OBJECTION = wire.tuple({
	work: wire.work,
	sector: wire.sector,
	/** The node that can serve the sector: the objecting node, or the holder that served it to a submitter. */
	holder: wire.node,
});

const ENDED_LEASE = wire.tuple({ work: wire.work, reason: wire.oneOf(RELEASE_REASONS) });

const HAVE = wire.tuple({
	key: wire.challengeKey,
	/** A deadline has at most 3,000 partitions. */
	partitions: wire.bitfield({ maxBytes: limits.recordHaveBytes, maxRuns: 3000, maxSize: 3000 }),
});

export type NodeRecord = wire.Value<typeof RECORD>;
export const RECORD = wire.tuple({
	rosterVersion: wire.u32,
	rosterHash: wire.hash,
	/** `slots` counts the proving slots in service. `idle` counts the free ones. */
	slots: wire.integer(0, limits.slots),
	idle: wire.integer(0, limits.slots),
	/** Local health from 0 (good) to 8 (bad), based on how late this node's ticks and probes run. */
	health: wire.integer(0, limits.healthMost),
	/** True if the envelope's epoch comes from a full node that answered within the last 95 s. */
	chain: wire.boolean,
	/** False until the first sync after start is complete. */
	synced: wire.boolean,
	/** SHA-256 over the sorted digests of the verifying keys in use; null on a node that verifies nothing. */
	keys: wire.nullable(wire.hash),
	estimates: wire.set(ESTIMATE, limits.recordEstimates, estimateKey),
	/** Ascending by work id. Omitting a lease from a newer record releases it. */
	leases: wire.set(LEASE, limits.recordLeases, ({ work }) => work),
	/** Recently released leases, ascending by work id. The reason is displayed and affects the next claim's ranking. */
	ended: wire.set(ENDED_LEASE, limits.recordEnded, ({ work }) => work),
	/** Partitions for which this node has persisted a verified result of every open job that it knows. */
	have: wire.set(HAVE, limits.recordHave, ({ key }) => key),
	/**
	 * Persisted submissions that are still replicated, newest first. Each is the first 8 bytes of the signed message's
	 * SHA-256.
	 */
	submissions: wire.list(wire.shortHash, limits.recordSubmissions),
	objections: wire.list(OBJECTION, limits.recordObjections),
	/** Peers whose connection to this node was reset within the last seconds. */
	suspects: wire.set(wire.node, limits.recordSuspects),
});

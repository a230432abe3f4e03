/**
 * What the core keeps on disk to survive a restart: the keys of its store, and the two encodings that most values use.
 * A module writes an entry with `put` (outbox.ts), and its restore.ts reads it back at startup.
 *
 * Most values are statements, which are the signed messages of the mesh. The others are short CBOR lists. In a key,
 * `work` is the id of one partition under one challenge.
 *
 * Example: `put(state, keys.claim(work), writeNumbers([2]))` stores that this node has leased a partition with term 2.
 */

import { cborBytes, cborInteger, cborList, cborTuple, decodeCbor, encodeCbor } from '../../codec/cbor.ts';
import { decodeEnvelope, decodePayload, encodePayload, type Statement } from '../../codec/mesh/envelope.ts';
import type { ActorId, CidText, NodeId, WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { PoStProofType } from '../../domain/proofs/proof.ts';
import type { ChallengeKey } from '../../domain/work.ts';

/** Nonces are padded with zeros, so that a sender's keys sort by nonce. */
const NONCE_DIGITS = 16;

export const keys = {
	// The values of these keys are statements (`writeStatement`).

	/** A chain node says that partitions are due, or retracts that. `identity` is a hash (deadlines/statement-log.ts). */
	announcement: (challenge: ChallengeKey, identity: string): string => `a/${challenge}/${identity}`,
	/** The partition's best verified proof. */
	result: (work: WorkId): string => `r/${work}`,
	/** A signed Filecoin message with a proof. */
	submission: (sender: string, nonce: number, cid: CidText): string =>
		`s/${sender}/${String(nonce).padStart(NONCE_DIGITS, '0')}/${cid}`,
	/** The partition's sectors that a storage node has failed to read. */
	refusal: (work: WorkId, peer: NodeId): string => `f/${work}/${peer}`,
	/** The miner's sectors that a storage node has. */
	holdings: (peer: NodeId, miner: ActorId): string => `h/${peer}/${miner}`,
	/** Any other value that a member shares with the mesh. */
	extension: (author: NodeId, key: string): string => `ext/${author}/${key}`,

	// The values of these keys are lists of integers (`writeNumbers`).

	/** [incarnation]: a number that grows with each start of this node. */
	incarnation: 'i',
	/** [sequence]: after a restart, this node numbers its statements from here, so that it reuses no number. */
	sequence: 'q',
	/** [term]: the number of this node's last lease on the partition. Each takeover uses a higher one. */
	claim: (work: WorkId): string => `c/${work}`,
	/** [epoch, fingerprint of our verifying keys]: the peer sent an invalid proof. We ignore its proofs until then. */
	distrust: (peer: NodeId): string => `e/${peer}`,
	/** [ms, ...]: how long this node's recent proofs took, oldest first. */
	durations: (proofType: PoStProofType): string => `d/${proofType}`,
	/** []: the key is a reminder to check, after the close, whether the partition was missed. */
	watched: (work: WorkId): string => `w/${work}`,

	// These values are encoded by the files that use them.

	/** [true, [slot, ...]]: the slots in which the partition crashed the prover (leases/claiming/quarantine.ts). */
	crashes: (work: WorkId): string => `k/${work}`,
	/** [[sector, holder, author], ...]: disproved reports that a skipped sector is readable (proofs/objections.ts). */
	objections: (work: WorkId): string => `o/${work}`,
} as const;

/** The first part of each of these keys. The node's features keep their entries in the same store, under other keys. */
export const KEY_PREFIXES = ['a', 'r', 's', 'f', 'h', 'ext', 'i', 'q', 'c', 'e', 'd', 'w', 'k', 'o'] as const;

/**
 * Encodes [isOwn, bytes]. A peer's statement is stored as it was received (`raw`), so that this node can pass it on
 * with its signature. The core does not sign, so its own statements have no `raw` and are stored unsigned. Signing them
 * again gives the same bytes.
 */
export function writeStatement({ envelope, raw }: Statement): Uint8Array {
	const isOwn = raw === null;
	return encodeCbor([isOwn, isOwn ? encodePayload(envelope) : raw]);
}

/** Throws `bad-cbor` or another codec error if the value is damaged. */
export function readStatement(value: Uint8Array): Statement {
	const decoded = decodeCbor(value, limits.storeValueBytes, 'stored statement');
	const [isOwn, content] = cborTuple(decoded, 2, 'stored statement');
	const bytes = cborBytes(content, 1, limits.gossipBytes, 'stored envelope');
	if (isOwn === true) return { envelope: decodePayload(bytes), raw: null };
	return { envelope: decodeEnvelope(bytes).envelope, raw: bytes };
}

export function writeNumbers(numbers: readonly number[]): Uint8Array {
	return encodeCbor(numbers);
}

/** Throws `bad-cbor` if the value is damaged. */
export function readNumbers(value: Uint8Array): readonly number[] {
	const decoded = decodeCbor(value, limits.storeValueBytes, 'stored numbers');
	// The proof durations are the longest of these lists.
	const list = cborList(decoded, limits.durations, 'stored numbers');
	return list.map((n) => cborInteger(n, -Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER, 'stored number'));
}

/**
 * The core's store keys and their values. A peer's statement is stored as received, so that this node can serve it with
 * its signature. This node's own statements are stored unsigned, because signing them again gives the same bytes.
 *
 *     i                      incarnation
 *     q                      first sequence number that is not reserved
 *     e/peer                 [epoch, key fingerprint]: the peer is distrusted until that epoch
 *     ext/author/key         extension statement
 *     a/challenge/identity   announcement or tombstone
 *     h/peer/miner           sector holdings
 *     f/work/peer            refusal
 *     r/work                 best result
 *     o/work                 [[sector, holder, objector], …]: spent objections
 *     s/sender/nonce/cid     signed message
 *     w/work                 []: check after the close whether the partition was missed
 *     d/proof type           durations of local proofs, oldest first
 *     c/work                 [lease term]
 *     k/work                 [true, [slot, …]]: prover crashes
 */

import { cborBytes, cborInteger, cborList, cborTuple, decodeCbor, encodeCbor } from '../../codec/cbor.ts';
import {
	decodeEnvelope,
	decodePayload,
	type Envelope,
	encodePayload,
	type Statement,
} from '../../codec/mesh/envelope.ts';
import type { ActorId, CidText, NodeId, WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { PoStProofType } from '../../domain/proof.ts';
import type { ChallengeKey } from '../../domain/work.ts';

const NONCE_DIGITS = 16;

export const keys = {
	incarnation: 'i',
	sequence: 'q',
	announcement: (challenge: ChallengeKey, identity: string): string => `a/${challenge}/${identity}`,
	result: (work: WorkId): string => `r/${work}`,
	submission: (sender: string, nonce: number, cid: CidText): string =>
		`s/${sender}/${String(nonce).padStart(NONCE_DIGITS, '0')}/${cid}`,
	claim: (work: WorkId): string => `c/${work}`,
	crashes: (work: WorkId): string => `k/${work}`,
	refusal: (work: WorkId, peer: NodeId): string => `f/${work}/${peer}`,
	holdings: (peer: NodeId, miner: ActorId): string => `h/${peer}/${miner}`,
	extension: (author: NodeId, key: string): string => `ext/${author}/${key}`,
	distrust: (peer: NodeId): string => `e/${peer}`,
	durations: (proofType: PoStProofType): string => `d/${proofType}`,
	objections: (work: WorkId): string => `o/${work}`,
	watched: (work: WorkId): string => `w/${work}`,
} as const;

export function writeStatement({ envelope, raw }: Statement): Uint8Array {
	return encodeCbor(raw === null ? [true, encodePayload(envelope)] : [false, raw]);
}

/** Throws `bad-cbor` or another codec error if the value is damaged. */
export function readStatement(value: Uint8Array): Statement {
	const [own, bytes] = cborTuple(decodeCbor(value, limits.storeValueBytes, 'stored statement'), 2, 'stored statement');
	const raw = cborBytes(bytes, 1, limits.gossipBytes, 'stored envelope');
	const envelope: Envelope = own === true ? decodePayload(raw) : decodeEnvelope(raw).envelope;
	return { envelope, raw: own === true ? null : raw };
}

export function writeNumbers(numbers: readonly number[]): Uint8Array {
	return encodeCbor(numbers);
}

/** Throws `bad-cbor` if the value is damaged. */
export function readNumbers(value: Uint8Array): readonly number[] {
	return cborList(decodeCbor(value, limits.storeValueBytes, 'stored numbers'), limits.durations, 'stored numbers').map(
		(n) => cborInteger(n, -Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER, 'stored number'),
	);
}

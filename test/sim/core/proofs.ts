/** Stand-ins for proofs and signatures: tags that only this file can create. */
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import { encodeMeshBitfield } from '../../../src/codec/chain/rle-plus.ts';
import type { Bitfield } from '../../../src/domain/bitfield.ts';
import type { Message } from '../../../src/domain/chain/message.ts';
import type { WorkId } from '../../../src/domain/ids.ts';
import { PROOF_BYTES } from '../../../src/domain/proofs/proof.ts';

const TAG_BYTES = 32;
const MESSAGE_SIGNATURE_BYTES = 65;
const ENVELOPE_SIGNATURE_BYTES = 64;

const tags = new Map<WorkId, Uint8Array>();
const TAGS_MOST = 1_000;

const sameProofs = new Map<WorkId, { readonly work: WorkId; readonly skipped: Bitfield }>();

/**
 * A real proof depends only on the miner, the randomness and the proven sectors. So a request for a partition's other
 * sectors has the same proofs as the partition with these skips.
 */
export function noteSameProof(request: WorkId, work: WorkId, skipped: Bitfield): void {
	sameProofs.set(request, { work, skipped });
}

/** The prefix of a valid proof. */
function proofTag(work: WorkId, skipped: Bitfield): Uint8Array {
	const same = sameProofs.get(work);
	if (same !== undefined) return proofTag(same.work, same.skipped.union(skipped));
	if (skipped.size > 0) return sha256(utf8ToBytes(`proof/${work}/${bytesToHex(encodeMeshBitfield(skipped))}`));
	const known = tags.get(work);
	if (known !== undefined) return known;
	const tag = sha256(utf8ToBytes(`proof/${work}/`));
	if (tags.size >= TAGS_MOST) tags.clear();
	tags.set(work, tag);
	return tag;
}

/** A proof that verifies, different for every prover and attempt, as Groth16 proofs are. */
export function makeProof(work: WorkId, skipped: Bitfield, attempt: string): Uint8Array {
	const proof = new Uint8Array(PROOF_BYTES);
	proof.set(proofTag(work, skipped));
	proof.set(sha256(utf8ToBytes(attempt)), TAG_BYTES);
	return proof;
}

export function isGoodProof(work: WorkId, skipped: Bitfield, proof: Uint8Array): boolean {
	return startsWith(proof, proofTag(work, skipped));
}

const signatures = new WeakMap<Message, Uint8Array>();

/** The sender's signature. Cached, because every machine checks it. */
export function messageSignature(message: Message): Uint8Array {
	const known = signatures.get(message);
	if (known !== undefined) return known;
	const signature = new Uint8Array(MESSAGE_SIGNATURE_BYTES);
	const { from, nonce, gasPremium, gasFeeCap, params } = message;
	signature.set(sha256(utf8ToBytes(`${from}/${nonce}/${gasPremium}/${gasFeeCap}/${bytesToHex(params)}`)));
	signatures.set(message, signature);
	return signature;
}

export function isGoodSignature(message: Message, signature: Uint8Array): boolean {
	return startsWith(signature, messageSignature(message).subarray(0, TAG_BYTES));
}

/** A placeholder of the right length. Envelopes travel as objects here and cannot be forged. */
export function envelopeSignature(author: number): Uint8Array {
	return new Uint8Array(ENVELOPE_SIGNATURE_BYTES).fill(1 + (author % 255));
}

function startsWith(bytes: Uint8Array, tag: Uint8Array): boolean {
	for (let i = 0; i < tag.length; i++) if (bytes[i] !== tag[i]) return false;
	return true;
}

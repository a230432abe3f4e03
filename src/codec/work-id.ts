/**
 * Content-derived ids of challenges, partitions and results. A work id covers every field that determines what to prove
 * and by when. Announcers that agree compute the same id, and any wrong field changes it.
 */
import type { Bitfield } from '../domain/bitfield.ts';
import { type Hex32, hex32, type WorkId, workIdOf } from '../domain/ids.ts';
import {
	type Challenge,
	type ChallengeKey,
	challengeKeyOf,
	type DuePartition,
	WORK_KINDS,
	type WorkItem,
} from '../domain/work.ts';
import { encodeCbor } from './cbor.ts';
import { toHex } from './hex.ts';
import { CHALLENGE_KEY_BYTES, hexBytes, SHORT_HASH_BYTES } from './mesh-cbor.ts';
import { encodeMeshBitfield } from './rle-plus.ts';
import { sha256, sha256Text } from './sha256.ts';

const CHALLENGE_DOMAIN = 'poster-node/challenge/1';
const WORK_DOMAIN = 'poster-node/work/1';

export function sha256Hex(bytes: Uint8Array): Hex32 {
	return hex32(toHex(sha256(bytes)));
}

export function textHash(text: string): Hex32 {
	return hex32(toHex(sha256Text(text)));
}

/** First 8 bytes of SHA-256 as 16 hex digits. */
export function shortHash(bytes: Uint8Array): string {
	return toHex(sha256(bytes).subarray(0, SHORT_HASH_BYTES));
}

/**
 * Identifies a result and breaks ties between equally good ones. It covers the skipped sectors, so a valid proof with a
 * wrong skip list is a different result.
 */
export function resultHash(proof: Uint8Array, skipped: Bitfield): Hex32 {
	return sha256Hex(encodeCbor([proof, encodeMeshBitfield(skipped)]));
}

export function challengeTuple(challenge: Challenge): readonly unknown[] {
	return [
		WORK_KINDS.indexOf(challenge.kind),
		challenge.nonce,
		challenge.miner,
		challenge.periodStart,
		challenge.deadline,
		challenge.challenge,
		challenge.open,
		challenge.close,
		hexBytes(challenge.randomness),
		challenge.proofType,
	];
}

/** Cached, because up to 3,000 partitions share one challenge. */
const keysOf = new WeakMap<Challenge, { readonly network: string; readonly key: ChallengeKey }>();

export function challengeKey(network: string, challenge: Challenge): ChallengeKey {
	const known = keysOf.get(challenge);
	if (known?.network === network) return known.key;
	const hash = sha256Hex(encodeCbor([CHALLENGE_DOMAIN, network, challengeTuple(challenge)]));
	const key = challengeKeyOf(hash.slice(0, 2 * CHALLENGE_KEY_BYTES));
	keysOf.set(challenge, { network, key });
	return key;
}

/** SHA-256 over the network, the challenge, the partition index, its sector count and its manifest root. */
export function workId(network: string, challenge: Challenge, due: DuePartition): WorkId {
	const identity = [
		WORK_DOMAIN,
		network,
		challengeTuple(challenge),
		due.partition,
		due.sectorCount,
		hexBytes(due.sectorRoot),
	];
	return workIdOf(sha256Hex(encodeCbor(identity)));
}

export function workItem(network: string, challenge: Challenge, due: DuePartition): WorkItem {
	return { ...challenge, ...due, id: workId(network, challenge, due), key: challengeKey(network, challenge) };
}

/**
 * Content-derived ids of challenges, partitions and results. A work id covers every field that determines what to prove
 * and by when. Announcers that agree compute the same id, and any wrong field changes it.
 */
import { hash } from 'node:crypto';
import type { Bitfield } from '../../domain/bitfield.ts';
import { type DeadlineIndex, type Hex32, hex32, type WorkId, workIdOf } from '../../domain/ids.ts';
import {
	type Challenge,
	type ChallengeKey,
	challengeKeyOf,
	type DuePartition,
	WORK_KINDS,
	type WorkItem,
} from '../../domain/work.ts';
import { encodeCbor } from '../cbor.ts';
import { encodeMeshBitfield } from '../chain/rle-plus.ts';
import * as wire from './wire.ts';

const CHALLENGE_DOMAIN = 'poster-node/challenge/1';
const WORK_DOMAIN = 'poster-node/work/1';

/** Ids cover every kind of challenge. Announcements accept only some of them. */
export const CHALLENGE: wire.Format<Challenge> = wire.tuple({
	kind: wire.oneOf(WORK_KINDS),
	nonce: wire.u53,
	miner: wire.miner,
	periodStart: wire.epoch,
	deadline: wire.integer<DeadlineIndex>(0, wire.U32_MAX),
	challenge: wire.epoch,
	open: wire.epoch,
	close: wire.epoch,
	randomness: wire.randomness,
	proofType: wire.windowProofType,
});

export function sha256Hex(bytes: Uint8Array): Hex32 {
	return hex32(hash('sha256', bytes));
}

export function textHash(text: string): Hex32 {
	return hex32(hash('sha256', text));
}

/** First 8 bytes of SHA-256 as 16 hex digits. */
export function shortHash(bytes: Uint8Array): string {
	return sha256Hex(bytes).slice(0, 2 * wire.SHORT_HASH_BYTES);
}

/**
 * Identifies a result and breaks ties between equally good ones. It covers the skipped sectors, so a valid proof with a
 * wrong skip list is a different result.
 */
export function resultHash(proof: Uint8Array, skipped: Bitfield): Hex32 {
	return sha256Hex(encodeCbor([proof, encodeMeshBitfield(skipped)]));
}

/** Cached, because up to 3,000 partitions share one challenge. */
const keysOf = new WeakMap<Challenge, { readonly network: string; readonly key: ChallengeKey }>();

export function challengeKey(network: string, challenge: Challenge): ChallengeKey {
	const known = keysOf.get(challenge);
	if (known?.network === network) return known.key;
	const hash = sha256Hex(encodeCbor([CHALLENGE_DOMAIN, network, CHALLENGE.write(challenge)]));
	const key = challengeKeyOf(hash.slice(0, 2 * wire.CHALLENGE_KEY_BYTES));
	keysOf.set(challenge, { network, key });
	return key;
}

/** SHA-256 over the network, the challenge, the partition index, its sector count and its manifest root. */
export function workId(network: string, challenge: Challenge, due: DuePartition): WorkId {
	const identity = [
		WORK_DOMAIN,
		network,
		CHALLENGE.write(challenge),
		due.partition,
		due.sectorCount,
		wire.hash.write(due.sectorRoot),
	];
	return workIdOf(sha256Hex(encodeCbor(identity)));
}

export function workItem(network: string, challenge: Challenge, due: DuePartition): WorkItem {
	return { ...challenge, ...due, id: workId(network, challenge, due), key: challengeKey(network, challenge) };
}

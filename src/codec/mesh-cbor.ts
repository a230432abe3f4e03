/** Readers for the fields of mesh messages. Each throws `bad-cbor`, and `what` names the field in the error. */
import { hexToBytes } from '@noble/hashes/utils.js';
import type { Bitfield } from '../domain/bitfield.ts';
import {
	type Epoch,
	epoch,
	type Hex32,
	hex32,
	type NodeId,
	nodeId,
	type SectorNumber,
	sectorNumber,
	type WorkId,
	workIdOf,
} from '../domain/ids.ts';
import { limits } from '../domain/limits.ts';
import { isWindowProofType, type PoStProofType } from '../domain/proof.ts';
import { type ChallengeKey, challengeKeyOf } from '../domain/work.ts';
import { badCbor, cborBytes, cborInteger, cborList } from './cbor.ts';
import { toHex } from './hex.ts';
import { type BitfieldBounds, decodeMeshBitfield } from './rle-plus.ts';

export const U32_MAX = 0xffff_ffff;
export const U53_MAX = Number.MAX_SAFE_INTEGER;
/** Truncated hashes are used only where a collision is harmless. */
export const SHORT_HASH_BYTES = 8;
export const CHALLENGE_KEY_BYTES = 16;

const HASH_BYTES = 32;
/** The prover reads randomness as a field element below 2^254, so the two highest bits of its last byte are clear. */
const UNMASKED_BITS = 0xc0;
const BASE58 = /^[1-9A-HJ-NP-Za-km-z]+$/;

export function cborText(value: unknown, maxLength: number, what: string): string {
	if (typeof value !== 'string' || value.length > maxLength) {
		throw badCbor(`${what} is not a string of at most ${maxLength} characters`);
	}
	return value;
}

export function cborBoolean(value: unknown, what: string): boolean {
	if (typeof value !== 'boolean') throw badCbor(`${what} is not a boolean`);
	return value;
}

function cborHex(value: unknown, length: number, what: string): string {
	return toHex(cborBytes(value, length, length, what));
}

export const cborHash = (value: unknown, what: string): Hex32 => hex32(cborHex(value, HASH_BYTES, what));
export const cborWorkId = (value: unknown, what: string): WorkId => workIdOf(cborHex(value, HASH_BYTES, what));
export const cborShortHash = (value: unknown, what: string): string => cborHex(value, SHORT_HASH_BYTES, what);
export const cborEpoch = (value: unknown, what: string): Epoch => epoch(cborInteger(value, -U53_MAX, U53_MAX, what));

/** Excludes the largest safe integer, because a bitfield stores the exclusive end of each run. */
export const cborSectorNumber = (value: unknown): SectorNumber =>
	sectorNumber(cborInteger(value, 0, U53_MAX - 1, 'sector number'));

export const cborChallengeKey = (value: unknown): ChallengeKey =>
	challengeKeyOf(cborHex(value, CHALLENGE_KEY_BYTES, 'challenge key'));

/** Challenge randomness, which must already be masked. */
export function cborRandomness(value: unknown): Hex32 {
	const bytes = cborBytes(value, HASH_BYTES, HASH_BYTES, 'randomness');
	if (((bytes.at(-1) as number) & UNMASKED_BITS) !== 0) throw badCbor('the randomness is not masked');
	return hex32(toHex(bytes));
}

export function cborWindowProofType(value: unknown): PoStProofType {
	const type = cborInteger(value, 0, U32_MAX, 'proof type');
	if (!isWindowProofType(type)) throw badCbor('the proof type is not a WindowPoSt type');
	return type;
}

export function cborNodeId(value: unknown, what: string): NodeId {
	const text = cborText(value, limits.peerIdChars, what);
	if (!BASE58.test(text)) throw badCbor(`${what} is not a peer id`);
	return nodeId(text);
}

export function cborBitfield(value: unknown, bounds: BitfieldBounds, what: string): Bitfield {
	return decodeMeshBitfield(cborBytes(value, 0, bounds.maxBytes, what), bounds);
}

/** Reads a list with strictly ascending keys, so that a set has exactly one encoding. */
export function cborAscending<T>(
	value: unknown,
	maxLength: number,
	what: string,
	read: (member: unknown) => T,
	keyOf: (member: T) => string | number,
): readonly T[] {
	const members = cborList(value, maxLength, what).map(read);
	for (let i = 1; i < members.length; i++) {
		if (!(keyOf(members[i - 1] as T) < keyOf(members[i] as T))) throw badCbor(`${what} are not in ascending order`);
	}
	return members;
}

/** Reads an enum that is encoded as an index into `names`. */
export function cborName<T extends string>(value: unknown, names: readonly T[], what: string): T {
	return names[cborInteger(value, 0, names.length - 1, what)] as T;
}

export const hexBytes = (hex: string): Uint8Array => hexToBytes(hex);

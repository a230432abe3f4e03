/**
 * SHA-256 with a reused hasher and text buffer. A node hashes thousands of short strings per minute, and creating a
 * hasher takes longer than hashing one.
 */
import { sha256 as hash } from '@noble/hashes/sha2.js';
import { utf8ToBytes } from '@noble/hashes/utils.js';

const untouched = hash.create();
const hasher = hash.create();
const encoder = new TextEncoder();
const scratch = new Uint8Array(4_096);
/** The maximum UTF-8 length of one UTF-16 code unit. */
const UNIT_BYTES = 3;

export function sha256(bytes: Uint8Array): Uint8Array {
	return untouched._cloneInto(hasher).update(bytes).digest();
}

/** Hashes the UTF-8 encoding. */
export function sha256Text(text: string): Uint8Array {
	if (text.length * UNIT_BYTES > scratch.length) return sha256(utf8ToBytes(text));
	return sha256(scratch.subarray(0, encoder.encodeInto(text, scratch).written));
}

/**
 * Wallet keys of the embedded full node. They are given in the genesis or derived from the seed, and are for tests
 * only.
 */
import { blake2b } from '@noble/hashes/blake2.js';
import { utf8ToBytes } from '@noble/hashes/utils.js';
import { signingBytes } from '../codec/chain/message.ts';
import type { Message, SignedMessage } from '../domain/chain/message.ts';
import { PosterError } from '../domain/errors.ts';
import { type SigningKey, signingKey } from '../io/chain/wallets/signing-key.ts';

export type KeyType = 'secp256k1' | 'bls';

export interface Key extends SigningKey {
	readonly type: KeyType;
	/** 32 bytes, as in a Lotus KeyInfo. BLS keys are little-endian. */
	readonly privateKey: Uint8Array;
}

/** Throws `devnet-genesis` if the key is invalid. */
export function keyOf(type: KeyType, privateKey: Uint8Array): Key {
	const key = signingKey(type, privateKey);
	if (key === undefined) {
		throw new PosterError('devnet-genesis', `invalid ${type} private key`, {
			advice: 'Omit the key from the genesis to derive one from the seed.',
		});
	}
	return { ...key, type, privateKey };
}

export function keyFromSeed(seed: string, name: string, type: KeyType): Key {
	const bytes = blake2b(utf8ToBytes(`${seed}\0key\0${name}`), { dkLen: 32 });
	// Keep the scalar nonzero and below both group orders, in either byte order.
	for (const end of [0, 31]) bytes[end] = ((bytes[end] ?? 0) & 0x3f) | 0x01;
	return keyOf(type, bytes);
}

export function signMessage(key: Key, message: Message): SignedMessage {
	return { message, signatureType: key.signatureType, signature: key.sign(signingBytes(message)) };
}

/** Encodes a key as `lotus wallet export` does: KeyInfo JSON in hex. */
export function exportedKey({ type, privateKey }: Key): string {
	const info = { Type: type, PrivateKey: privateKey.toBase64() };
	return Buffer.from(JSON.stringify(info)).toString('hex');
}

/** The mesh's pre-shared key, stored in go-libp2p's three-line swarm key format. */
import { PosterError } from '../../../domain/errors.ts';
import { decodeText } from '../../../domain/values.ts';

const HEAD = '/key/swarm/psk/1.0.0/\n/base16/\n';
const KEY_BYTES = 32;
const HEX = /^[0-9a-f]{64}$/i;

export function encodeMeshKey(key: Uint8Array): string {
	return `${HEAD}${Buffer.from(key).toString('hex')}`;
}

/** 32 bytes. Throws `key-bad`, which names the file but never its content. */
export function decodeMeshKey(content: Uint8Array, path: string): Uint8Array {
	const text = decodeText(content);
	const hex = text.startsWith(HEAD) ? text.slice(HEAD.length).trim() : '';
	if (!HEX.test(hex)) {
		throw new PosterError('key-bad', `${path} is not a valid mesh key`, {
			advice: `Copy it from another node. It must have three lines: /key/swarm/psk/1.0.0/, /base16/ and ${2 * KEY_BYTES} hex digits.`,
			meta: { path },
		});
	}
	return Buffer.from(hex, 'hex');
}

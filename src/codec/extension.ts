/** The EXT body. Its data stays opaque here, so that a node can relay types that it does not know. */
import type { Extension } from '../domain/envelope.ts';
import { limits } from '../domain/limits.ts';
import { badCbor, cborBytes, cborTuple } from './cbor.ts';
import { cborEpoch, cborText } from './mesh-cbor.ts';

/** Printable ASCII, because the key becomes part of a store key. */
const KEY = /^[!-~]+$/;

export function extensionTuple({ key, expires, data }: Extension): readonly unknown[] {
	return [key, expires, data];
}

export function readExtension(value: unknown): Extension {
	const [key, expires, data] = cborTuple(value, 3, 'extension');
	return {
		key: readExtensionKey(key),
		expires: cborEpoch(expires, 'expiry epoch'),
		data: cborBytes(data, 0, limits.extensionBytes, 'extension data'),
	};
}

export function readExtensionKey(value: unknown): string {
	const key = cborText(value, limits.extensionKeyChars, 'extension key');
	if (!KEY.test(key)) throw badCbor('extension key is not printable ASCII');
	return key;
}

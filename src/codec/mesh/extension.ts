/** The EXT body. Its data stays opaque here, so that a node can relay types that it does not know. */
import { isPosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import * as wire from './wire.ts';

/** Printable ASCII, because the key becomes part of a store key. */
export const EXTENSION_KEY = wire.where(wire.text(limits.extensionKeyChars), 'must be printable ASCII', (key) =>
	/^[!-~]+$/.test(key),
);

/**
 * EXT carries every statement type that has no kind of its own. It travels on a separate topic. Every node stores and
 * relays it, whether or not it knows the type.
 */
export type Extension = wire.Value<typeof EXTENSION>;
export const EXTENSION = wire.tuple({
	/** `type/subject`. A newer statement with the same author and key replaces the older one. */
	key: EXTENSION_KEY,
	/** Every node deletes the statement at this epoch. */
	expires: wire.epoch,
	data: wire.bytes(0, limits.extensionBytes),
});

/** A set of sectors that may fill a whole statement. */
export const EXTENSION_SECTORS = wire.bitfield({
	maxBytes: limits.extensionBytes,
	maxRuns: limits.giveUpRuns,
	maxSize: limits.bitfieldMembers,
});

/** The data of one type of extension. */
export interface ExtensionData<T> {
	readonly encode: (value: T) => Uint8Array;
	/** Returns null for malformed data, which nodes store and relay like any other. */
	readonly decode: (data: Uint8Array) => T | null;
}

export function extensionData<T>(what: string, format: wire.Format<T>): ExtensionData<T> {
	const { encode, decode } = wire.message(what, limits.extensionBytes, format);
	return {
		encode,
		decode(data) {
			try {
				return decode(data);
			} catch (error) {
				if (!isPosterError(error)) throw error;
				return null;
			}
		},
	};
}

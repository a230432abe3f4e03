/**
 * The binary format of recordings. It has no schema, so a new field needs no code. Short strings and lists of field
 * names are written once and then referenced by index, so a reader must start where the packer started.
 */

/** Maximum length and number of the strings that a recording interns, such as ids, CIDs and codes. */
const PACKED_TEXT_CHARS = 128;
const PACKED_TEXTS = 64 * 1024;

/** The first byte of each value. A byte from `SMALL` up encodes an integer below 128 directly. */
export const TAG = {
	null: 0,
	undefined: 1,
	false: 2,
	true: 3,
	positive: 4,
	negative: 5,
	bigint: 6,
	text: 7,
	hex: 8,
	knownText: 9,
	bytes: 10,
	bitfield: 11,
	map: 12,
	list: 13,
	object: 14,
	knownObject: 15,
	/** An `{ envelope, raw }` object is stored as its raw bytes alone. */
	statement: 16,
} as const;

export const SMALL = 0x80;
/** Hashes and ids are 32 bytes in lower-case hex. */
export const HASH_CHARS = 64;

/** True if the string is added to a string table that has `known` entries. */
export function isInterned(text: string, known: number): boolean {
	return text.length <= PACKED_TEXT_CHARS && known < PACKED_TEXTS;
}

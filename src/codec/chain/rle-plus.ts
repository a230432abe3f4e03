/**
 * RLE+, the wire form of Filecoin bitfields (spec "RLE+ Bitset Encoding", go-bitfield `rle/rleplus.go`).
 *
 * A bitfield is written as the lengths of its alternating runs of zeros and ones. For example, the set {5, 6, 9} has
 * the lengths [5, 2, 2, 1]. Lotus's JSON is just that list. RLE+ packs it into bits, from the low end of each byte: the
 * version 00, the value of the first run, and then one block for each run:
 *
 *     1               length 1
 *     01 + 4 bits     length 2 to 15
 *     00 + uvarint    length 16 and more
 *
 * There are two binary forms. The chain's omits trailing zero bytes. The mesh form keeps the byte in which the last
 * block ends, even if it is zero.
 */
import { Bitfield, type Run } from '../../domain/bitfield.ts';
import { PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { equalBytes } from '../cbor.ts';

export interface BitfieldBounds {
	readonly maxBytes: number;
	readonly maxRuns: number;
	/** The maximum number of set bits, which bounds the cost of iterating. */
	readonly maxSize: number;
}

const DEFAULT_BOUNDS: BitfieldBounds = {
	maxBytes: limits.bitfieldBytes,
	maxRuns: limits.bitfieldRuns,
	maxSize: limits.bitfieldMembers,
};

/** The chain's minimal encoding. The empty set has no bytes. */
export function encodeBitfield(field: Bitfield): Uint8Array {
	const bytes = encodeMeshBitfield(field);
	return bytes.subarray(0, bytes.findLastIndex((byte) => byte !== 0) + 1);
}

/**
 * The encoding in work ids, statements and the store. It may end in a zero byte, which the chain refuses, so it must
 * never go into a message.
 */
export function encodeMeshBitfield(field: Bitfield): Uint8Array {
	const lengths = runLengths(field);
	if (lengths.length === 0) return new Uint8Array();
	const writer = new BitWriter();
	const startsWithOnes = lengths[0] === 0;
	writer.write(0, 2);
	writer.write(startsWithOnes ? 1 : 0, 1);
	for (const length of startsWithOnes ? lengths.slice(1) : lengths) writeRun(writer, length);
	return writer.finish();
}

/** Throws `bad-bitfield` unless the bytes are in the chain's form and within the bounds. Members are u53. */
export function decodeBitfield(bytes: Uint8Array, bounds: BitfieldBounds = DEFAULT_BOUNDS): Bitfield {
	return decodeAs([encodeBitfield], bytes, bounds);
}

/** Like `decodeBitfield`, for the mesh form. */
export function decodeMeshBitfield(bytes: Uint8Array, bounds: BitfieldBounds = DEFAULT_BOUNDS): Bitfield {
	return decodeAs([encodeMeshBitfield], bytes, bounds);
}

/** Accepts both forms, because a store of release 0.1 or 0.2 may hold messages with the mesh form. */
export function decodeEitherBitfield(bytes: Uint8Array): Bitfield {
	return decodeAs([encodeBitfield, encodeMeshBitfield], bytes, DEFAULT_BOUNDS);
}

function decodeAs(forms: readonly (typeof encodeBitfield)[], bytes: Uint8Array, bounds: BitfieldBounds): Bitfield {
	if (bytes.length > bounds.maxBytes) throw badBitfield(`${bytes.length} bytes, at most ${bounds.maxBytes} allowed`);
	if (bytes.length === 0) return Bitfield.empty;
	const reader = new BitReader(bytes);
	if (reader.read(2) !== 0) throw badBitfield('its version is not 0');
	const lengths = reader.read(1) === 1 ? [0] : [];
	while (!reader.atEnd()) {
		if (lengths.length > bounds.maxRuns * 2) throw badBitfield(`more than ${bounds.maxRuns} runs`);
		lengths.push(readRun(reader));
	}
	const field = bitfieldOfRunLengths(lengths, bounds);
	if (!forms.some((encode) => equalBytes(encode(field), bytes))) throw badBitfield('it is not minimally encoded');
	return field;
}

/** Run lengths, zeros first, as Lotus writes a bitfield in JSON: `[0]` empty, `[0,1]` {0}, `[5,1]` {5}. */
export function bitfieldToJson(field: Bitfield): number[] {
	const lengths = runLengths(field);
	return lengths.length === 0 ? [0] : lengths;
}

/** Throws `bad-bitfield`. `[]` is empty too. */
export function bitfieldFromJson(value: unknown, bounds: BitfieldBounds = DEFAULT_BOUNDS): Bitfield {
	if (!Array.isArray(value)) throw badBitfield('it is not a list of run lengths');
	if (value.length > bounds.maxRuns * 2) throw badBitfield(`more than ${bounds.maxRuns} runs`);
	for (const [i, length] of value.entries()) {
		if (!Number.isSafeInteger(length) || length < 0 || (length === 0 && i > 0)) {
			throw badBitfield(`run ${i} has no valid length`);
		}
	}
	return bitfieldOfRunLengths(value, bounds);
}

function runLengths({ bounds }: Bitfield): number[] {
	return bounds.map((bound, i) => bound - (bounds[i - 1] ?? 0));
}

function bitfieldOfRunLengths(lengths: readonly number[], bounds: BitfieldBounds): Bitfield {
	const runs: Run[] = [];
	let start = 0;
	let size = 0;
	for (const [i, length] of lengths.entries()) {
		const end = start + length;
		if (!Number.isSafeInteger(end)) throw badBitfield('a member is larger than 2^53 - 1');
		if (i % 2 === 1) {
			runs.push({ start, end });
			size += length;
		}
		start = end;
	}
	if (size > bounds.maxSize) throw badBitfield(`${size} members, at most ${bounds.maxSize} allowed`);
	return Bitfield.ofRuns(runs);
}

function writeRun(writer: BitWriter, length: number): void {
	if (length === 1) {
		writer.write(0b1, 1);
	} else if (length < 16) {
		writer.write(0b10, 2);
		writer.write(length, 4);
	} else {
		writer.write(0b00, 2);
		let rest = length;
		for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) writer.write((rest % 0x80) | 0x80, 8);
		writer.write(rest, 8);
	}
}

function readRun(reader: BitReader): number {
	if (reader.read(1) === 1) return 1;
	if (reader.read(1) === 1) return reader.read(4);
	let length = 0;
	for (let factor = 1; ; factor *= 0x80) {
		const byte = reader.read(8);
		length += (byte & 0x7f) * factor;
		if (!Number.isSafeInteger(length)) throw badBitfield('a run is longer than 2^53 - 1');
		if (byte < 0x80) return length;
	}
}

class BitWriter {
	readonly #bytes: number[] = [];
	/** Bits that do not fill a byte yet. */
	#pendingBits = 0;
	#pendingCount = 0;

	/** At most 8 bits. */
	write(value: number, count: number): void {
		this.#pendingBits |= value << this.#pendingCount;
		this.#pendingCount += count;
		if (this.#pendingCount < 8) return;
		this.#bytes.push(this.#pendingBits & 0xff);
		this.#pendingBits >>>= 8;
		this.#pendingCount -= 8;
	}

	finish(): Uint8Array {
		return Uint8Array.from(this.#pendingCount === 0 ? this.#bytes : [...this.#bytes, this.#pendingBits]);
	}
}

class BitReader {
	readonly #bytes: Uint8Array;
	#position = 0;

	constructor(bytes: Uint8Array) {
		this.#bytes = bytes;
	}

	/** True when only zero padding is left. Every canonical block contains a set bit. */
	atEnd(): boolean {
		const byte = this.#position >>> 3;
		if (byte >= this.#bytes.length) return true;
		const unreadBits = (this.#bytes[byte] ?? 0) >>> (this.#position & 7);
		return byte === this.#bytes.length - 1 && unreadBits === 0;
	}

	/** At most 8 bits. Bits beyond the end are zero. */
	read(count: number): number {
		const byte = this.#position >>> 3;
		const shift = this.#position & 7;
		this.#position += count;
		const two = (this.#bytes[byte] ?? 0) | ((this.#bytes[byte + 1] ?? 0) << 8);
		return (two >>> shift) & ((1 << count) - 1);
	}
}

function badBitfield(why: string): PosterError {
	return new PosterError('bad-bitfield', `malformed bitfield: ${why}`);
}

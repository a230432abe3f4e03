/** Decodes a packer's output. The input is untrusted, so memory use is bounded by its length. */

import { decodeEnvelope } from '../../codec/mesh/envelope.ts';
import { Bitfield, type Run } from '../../domain/bitfield.ts';
import { PosterError } from '../../domain/errors.ts';
import { SortedMap } from '../runtime/index.ts';
import { HASH_CHARS, isInterned, SMALL, TAG } from './format.ts';

/** The core's data nests about ten levels deep. */
const MAX_DEPTH = 32;

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export class Unpacker {
	readonly #texts: string[] = [];
	readonly #objects: (readonly string[])[] = [];
	#bytes: Uint8Array = new Uint8Array();
	#at = 0;
	#depth = 0;

	/** Yields all values in the packer's next chunk. Throws `bad-packed`. */
	*read(bytes: Uint8Array): Generator<unknown> {
		// Use a plain Uint8Array, because `Buffer.slice` does not copy.
		this.#bytes = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
		this.#at = 0;
		while (this.#at < bytes.length) yield this.#value();
	}

	#value(): unknown {
		const tag = this.#byte();
		if (tag >= SMALL) return tag - SMALL;
		switch (tag) {
			case TAG.null:
				return null;
			case TAG.undefined:
				return undefined;
			case TAG.false:
				return false;
			case TAG.true:
				return true;
			case TAG.positive:
				return this.#varint();
			case TAG.negative:
				return -1 - this.#varint();
			case TAG.bigint:
				return this.#bigint();
			case TAG.text:
				return this.#shared(this.#utf8());
			case TAG.hex:
				return this.#shared(this.#slice(HASH_CHARS / 2).toHex());
			case TAG.knownText:
				return lookUp(this.#texts, this.#varint());
			case TAG.bytes:
				return this.#slice(this.#varint());
			case TAG.bitfield:
				return this.#bitfield(this.#count());
			default:
				return this.#compound(tag);
		}
	}

	#compound(tag: number): unknown {
		if (++this.#depth > MAX_DEPTH) throw badPacked(`values are nested more than ${MAX_DEPTH} deep`);
		try {
			switch (tag) {
				case TAG.list:
					return Array.from({ length: this.#count() }, () => this.#value());
				case TAG.map:
					return this.#map(this.#count());
				case TAG.object:
					return this.#newObject(this.#count());
				case TAG.knownObject:
					return this.#object(lookUp(this.#objects, this.#varint()));
				case TAG.statement: {
					const raw = this.#slice(this.#varint());
					return { envelope: decodeEnvelope(raw).envelope, raw };
				}
				default:
					throw badPacked(`no value begins with the byte ${tag}`);
			}
		} finally {
			this.#depth--;
		}
	}

	#newObject(count: number): unknown {
		const fields = Array.from({ length: count }, () => this.#utf8());
		this.#objects.push(fields);
		return this.#object(fields);
	}

	#object(fields: readonly string[]): unknown {
		if (fields.length > this.#bytes.length - this.#at) throw truncated();
		return Object.fromEntries(fields.map((field) => [field, this.#value()]));
	}

	#map(count: number): SortedMap<string | number, unknown> {
		const map = new SortedMap<string | number, unknown>();
		for (let i = 0; i < count; i++) {
			const key = this.#value();
			if (typeof key !== 'string' && typeof key !== 'number') throw badPacked('a key is neither a string nor a number');
			map.set(key, this.#value());
		}
		return map;
	}

	#bitfield(count: number): Bitfield {
		const runs: Run[] = [];
		let end = 0;
		for (let i = 0; i < count; i++) {
			const start = end + this.#varint();
			end = start + this.#varint();
			if (!Number.isSafeInteger(end)) throw badPacked('a member of a set is larger than 2^53 - 1');
			runs.push({ start, end });
		}
		return Bitfield.ofRuns(runs);
	}

	#bigint(): bigint {
		const text = this.#utf8();
		if (!/^-?\d{1,400}$/.test(text)) throw badPacked('a number is not made of digits');
		return BigInt(text);
	}

	#shared(text: string): string {
		if (isInterned(text, this.#texts.length)) this.#texts.push(text);
		return text;
	}

	#utf8(): string {
		const bytes = this.#slice(this.#varint());
		try {
			return decoder.decode(bytes);
		} catch (cause) {
			throw badPacked('a text is not UTF-8', cause);
		}
	}

	/** Reads an element count. Each element takes at least one byte. */
	#count(): number {
		const count = this.#varint();
		if (count > this.#bytes.length - this.#at) throw truncated();
		return count;
	}

	#varint(): number {
		let value = 0;
		for (let factor = 1; ; factor *= SMALL) {
			const byte = this.#byte();
			value += (byte % SMALL) * factor;
			if (!Number.isSafeInteger(value)) throw badPacked('a number is larger than 2^53 - 1');
			if (byte < SMALL) return value;
		}
	}

	#slice(length: number): Uint8Array {
		if (length > this.#bytes.length - this.#at) throw truncated();
		this.#at += length;
		return this.#bytes.slice(this.#at - length, this.#at);
	}

	#byte(): number {
		const byte = this.#bytes[this.#at++];
		if (byte === undefined) throw truncated();
		return byte;
	}
}

function lookUp<T>(values: readonly T[], index: number): T {
	const value = values[index];
	if (value === undefined) throw badPacked(`reference ${index} is undefined`);
	return value;
}

function truncated(): PosterError {
	return badPacked('it ends within a value');
}

function badPacked(why: string, cause?: unknown): PosterError {
	return new PosterError('bad-packed', `malformed recording: ${why}`, { cause });
}

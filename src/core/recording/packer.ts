/** Encodes plain data. Equal values give equal bytes, whatever the order of their fields. */

import { Bitfield } from '../../domain/bitfield.ts';
import { assert } from '../../domain/errors.ts';
import { SortedMap } from '../runtime/index.ts';
import { HASH_CHARS, isInterned, SMALL, TAG } from './format.ts';

const INITIAL_BYTES = 4096;
const STATEMENT_FIELDS = JSON.stringify(['envelope', 'raw']);

const PLAIN_ASCII = /^[ -~]*$/;
const encoder = new TextEncoder();

type PlainObject = Readonly<Record<string, unknown>>;

/**
 * An object's fields are written in sorted order. To avoid sorting them for every object, the packer follows their
 * names through a trie, and finds the sorted list at the last node. `path` is the names that lead to this node.
 */
interface Shape {
	readonly next: Map<string, Shape>;
	readonly path: readonly string[];
	/** The sorted field names. `name` identifies this list. */
	readonly fields: readonly string[];
	readonly name: string;
}

export class Packer {
	#bytes = new Uint8Array(INITIAL_BYTES);
	#length = 0;
	readonly #texts = new Map<string, number>();
	readonly #objects = new Map<string, number>();
	readonly #shapes: Shape = shapeOf([]);

	/** The number of buffered bytes. */
	get length(): number {
		return this.#length;
	}

	/** Returns and clears the buffered bytes. The string and shape tables are kept. */
	take(): Uint8Array {
		const taken = this.#bytes.slice(0, this.#length);
		this.#length = 0;
		return taken;
	}

	/** Also clears the tables, so that what follows can be read on its own. */
	reset(): void {
		this.#length = 0;
		this.#texts.clear();
		this.#objects.clear();
	}

	put(value: unknown): void {
		switch (typeof value) {
			case 'string':
				this.#text(value);
				break;
			case 'number':
				this.#number(value);
				break;
			case 'boolean':
				this.#byte(value ? TAG.true : TAG.false);
				break;
			case 'undefined':
				this.#byte(TAG.undefined);
				break;
			case 'bigint':
				this.#byte(TAG.bigint);
				this.#utf8(String(value));
				break;
			default:
				assert(typeof value === 'object', 'the core holds plain data');
				if (value === null) this.#byte(TAG.null);
				else this.#compound(value);
		}
	}

	/** Writes the same bytes as `put`. Yields after each entry of the outermost maps. */
	*putInSteps(value: unknown): Generator<void> {
		if (isPlainObject(value)) {
			for (const field of this.#openObject(value)) yield* this.putInSteps(value[field]);
		} else if (value instanceof SortedMap) {
			this.#count(TAG.map, value.size);
			yield* this.putEntries(value);
		} else {
			this.put(value);
		}
	}

	/** Writes the keys and values without a header. Yields after each entry. */
	*putEntries(entries: Iterable<readonly [unknown, unknown]>): Generator<void> {
		for (const [key, member] of entries) {
			this.put(key);
			this.put(member);
			yield;
		}
	}

	#compound(value: object): void {
		if (isPlainObject(value)) {
			for (const field of this.#openObject(value)) this.put(value[field]);
		} else if (Array.isArray(value)) {
			this.#count(TAG.list, value.length);
			for (const member of value) this.put(member);
		} else if (value instanceof Uint8Array) {
			this.#raw(TAG.bytes, value);
		} else if (value instanceof SortedMap) {
			this.#count(TAG.map, value.size);
			for (const key of value.keys()) {
				this.put(key);
				this.put(value.get(key));
			}
		} else {
			assert(value instanceof Bitfield, 'the core holds plain data');
			this.#bitfield(value);
		}
	}

	/** Returns the fields whose values must follow. */
	#openObject(value: PlainObject): readonly string[] {
		let shape = this.#shapes;
		for (const field in value) shape = shape.next.get(field) ?? extendShape(shape, field);
		if (shape.name === STATEMENT_FIELDS && value['raw'] instanceof Uint8Array) {
			this.#raw(TAG.statement, value['raw']);
			return [];
		}
		const known = this.#objects.get(shape.name);
		if (known === undefined) {
			this.#objects.set(shape.name, this.#objects.size);
			this.#count(TAG.object, shape.fields.length);
			for (const field of shape.fields) this.#utf8(field);
		} else {
			this.#count(TAG.knownObject, known);
		}
		return shape.fields;
	}

	#text(value: string): void {
		const known = this.#texts.get(value);
		if (known !== undefined) {
			this.#count(TAG.knownText, known);
			return;
		}
		if (isInterned(value, this.#texts.size)) this.#texts.set(value, this.#texts.size);
		if (value.length === HASH_CHARS && this.#hash(value)) return;
		this.#byte(TAG.text);
		this.#utf8(value);
	}

	/** Returns false and writes nothing if the text is not lower-case hex. */
	#hash(text: string): boolean {
		this.#reserve(1 + HASH_CHARS / 2);
		let end = this.#length;
		this.#bytes[end++] = TAG.hex;
		for (let i = 0; i < HASH_CHARS; i += 2) {
			const byte = (hexDigit(text.charCodeAt(i)) << 4) | hexDigit(text.charCodeAt(i + 1));
			if (byte < 0) return false;
			this.#bytes[end++] = byte;
		}
		this.#length = end;
		return true;
	}

	#number(value: number): void {
		assert(Number.isSafeInteger(value), 'the core holds no floats');
		if (value >= 0 && value < SMALL) this.#byte(SMALL | value);
		else if (value >= 0) this.#count(TAG.positive, value);
		else this.#count(TAG.negative, -1 - value);
	}

	/** Writes alternating gap and run lengths. */
	#bitfield({ bounds, runCount }: Bitfield): void {
		this.#count(TAG.bitfield, runCount);
		let previous = 0;
		for (const bound of bounds) {
			this.#varint(bound - previous);
			previous = bound;
		}
	}

	#raw(tag: number, bytes: Uint8Array): void {
		this.#count(tag, bytes.length);
		this.#append(bytes);
	}

	#utf8(text: string): void {
		// Most texts are short field names, for which the encoder's allocation costs more than this loop.
		if (PLAIN_ASCII.test(text)) {
			this.#varint(text.length);
			for (let i = 0; i < text.length; i++) this.#byte(text.charCodeAt(i));
			return;
		}
		const bytes = encoder.encode(text);
		this.#varint(bytes.length);
		this.#append(bytes);
	}

	#count(tag: number, count: number): void {
		this.#byte(tag);
		this.#varint(count);
	}

	#varint(value: number): void {
		let rest = value;
		for (; rest >= SMALL; rest = Math.floor(rest / SMALL)) this.#byte((rest % SMALL) | SMALL);
		this.#byte(rest);
	}

	#byte(value: number): void {
		this.#reserve(1);
		this.#bytes[this.#length++] = value;
	}

	#append(bytes: Uint8Array): void {
		this.#reserve(bytes.length);
		this.#bytes.set(bytes, this.#length);
		this.#length += bytes.length;
	}

	#reserve(count: number): void {
		if (this.#length + count <= this.#bytes.length) return;
		const larger = new Uint8Array(Math.max(this.#length + count, this.#bytes.length * 2));
		larger.set(this.#bytes.subarray(0, this.#length));
		this.#bytes = larger;
	}
}

function isPlainObject(value: unknown): value is PlainObject {
	return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}

/** Negative unless the character is a lower-case hex digit. */
function hexDigit(code: number): number {
	if (code >= 0x30 && code <= 0x39) return code - 0x30;
	return code >= 0x61 && code <= 0x66 ? code - 0x61 + 10 : -1;
}

function shapeOf(path: readonly string[]): Shape {
	const fields = [...path].sort();
	return { next: new Map(), path, fields, name: JSON.stringify(fields) };
}

function extendShape(shape: Shape, field: string): Shape {
	const next = shapeOf([...shape.path, field]);
	shape.next.set(field, next);
	return next;
}

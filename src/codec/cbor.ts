/**
 * Canonical CBOR as Filecoin uses it: tuples as arrays, minimal integers and definite lengths. The decoder rejects any
 * other encoding, so equal values have equal hashes.
 */
import { decode, encode } from '@ipld/dag-cbor';
import { PosterError } from '../domain/errors.ts';

/** Returns a copy. The encoder's result is a slice of Node's buffer pool, and keeping one would keep all its 64 KiB. */
export function encodeCbor(value: unknown): Uint8Array {
	return new Uint8Array(encode(value));
}

/** Throws `bad-cbor` for oversized or non-canonical input. `what` names the value in errors. */
export function decodeCbor(bytes: Uint8Array, maxBytes: number, what: string): unknown {
	const value = decodeAnyCbor(bytes, maxBytes, what);
	const canonical = orBadCbor(what, () => encode(value));
	if (!equalBytes(canonical, bytes)) throw badCbor(`${what} is not in canonical CBOR`);
	return value;
}

/** Omits the test for the canonical form, which takes half of the time. Use it only for values that nobody hashes. */
export function decodeAnyCbor(bytes: Uint8Array, maxBytes: number, what: string): unknown {
	if (bytes.length > maxBytes) throw badCbor(`${what} has ${bytes.length} bytes, at most ${maxBytes} are allowed`);
	return orBadCbor(what, () => decode(bytes));
}

function orBadCbor<T>(what: string, run: () => T): T {
	try {
		return run();
	} catch (cause) {
		throw badCbor(`${what} is not CBOR`, cause);
	}
}

export function cborTuple(value: unknown, length: number, what: string): readonly unknown[] {
	if (!Array.isArray(value) || value.length !== length) throw badCbor(`${what} is not a tuple of ${length}`);
	return value;
}

export function cborList(value: unknown, maxLength: number, what: string): readonly unknown[] {
	if (!Array.isArray(value)) throw badCbor(`${what} is not a list`);
	if (value.length > maxLength) throw badCbor(`${what} has ${value.length} entries, at most ${maxLength} are allowed`);
	return value;
}

/** An integer within [min, max]; both must be safe integers. */
export function cborInteger(value: unknown, min: number, max: number, what: string): number {
	if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < min || value > max) {
		throw badCbor(`${what} is not an integer from ${min} to ${max}`);
	}
	return value;
}

export function cborBytes(value: unknown, minLength: number, maxLength: number, what: string): Uint8Array {
	if (!(value instanceof Uint8Array) || value.length < minLength || value.length > maxLength) {
		throw badCbor(`${what} is not a byte string of ${minLength} to ${maxLength} bytes`);
	}
	return value;
}

export function cborText(value: unknown, maxLength: number, what: string): string {
	if (typeof value !== 'string' || value.length > maxLength) {
		throw badCbor(`${what} is not a string of at most ${maxLength} characters`);
	}
	return value;
}

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
	return Buffer.compare(a, b) === 0;
}

export function badCbor(message: string, cause?: unknown): PosterError {
	return new PosterError('bad-cbor', message, { cause });
}

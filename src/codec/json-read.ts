/** Readers for parsed JSON. An unexpected value throws `bad-json` with its path. */
import { PosterError } from '../domain/errors.ts';

export type JsonObject = Readonly<Record<string, unknown>>;

/** Returns undefined for invalid JSON. */
export function parseJson(text: string): unknown {
	try {
		return JSON.parse(text);
	} catch (error) {
		if (error instanceof SyntaxError) return undefined;
		throw error;
	}
}

export function readObject(value: unknown, path: string): JsonObject {
	if (typeof value !== 'object' || value === null || Array.isArray(value)) throw badJson(path, 'an object', value);
	return value as JsonObject;
}

/** A list; Go writes a nil slice as `null`. */
export function readList(value: unknown, path: string): readonly unknown[] {
	if (value === null) return [];
	if (!Array.isArray(value)) throw badJson(path, 'a list', value);
	return value;
}

export function readString(value: unknown, path: string): string {
	if (typeof value !== 'string') throw badJson(path, 'a string', value);
	return value;
}

export function readBoolean(value: unknown, path: string): boolean {
	if (typeof value !== 'boolean') throw badJson(path, 'true or false', value);
	return value;
}

/** A safe integer of at least `min`. */
export function readInteger(value: unknown, path: string, min = 0): number {
	if (!Number.isSafeInteger(value) || (value as number) < min) throw badJson(path, `an integer from ${min}`, value);
	return value as number;
}

/** A decimal string, as Lotus writes token amounts. */
export function readBigInt(value: unknown, path: string): bigint {
	if (typeof value !== 'string' || !/^-?\d{1,80}$/.test(value)) throw badJson(path, 'a decimal string', value);
	return BigInt(value);
}

/** Base64, with any padding or none. `null` means empty. */
export function readBytes(value: unknown, path: string): Uint8Array {
	if (value === null) return new Uint8Array();
	return orBadJson(path, 'base64', value, () => {
		const text = readString(value, path);
		const [digits = ''] = text.split('=', 1);
		const bytes = Uint8Array.fromBase64(digits);
		// The decoder ignores white space and surplus bits, so compare with the encoding of its result.
		if (bytes.toBase64({ omitPadding: true }).padEnd(text.length, '=') === text) return bytes;
		throw new SyntaxError('not the encoding of its bytes');
	});
}

export function writeBytes(bytes: Uint8Array): string {
	return bytes.toBase64();
}

/** Turns any error of `read` into `bad-json`. */
export function orBadJson<T>(path: string, expected: string, value: unknown, read: () => T): T {
	try {
		return read();
	} catch (cause) {
		throw badJson(path, expected, value, cause);
	}
}

export function badJson(path: string, expected: string, value: unknown, cause?: unknown): PosterError {
	return new PosterError('bad-json', `${path} should be ${expected}, not ${describeJson(value)}`, { cause });
}

/**
 * Describes a value for an error. Lists and objects are not serialized, because deep nesting would overflow the stack.
 */
export function describeJson(value: unknown): string {
	if (Array.isArray(value)) return `a list of ${value.length}`;
	if (typeof value === 'object' && value !== null) return 'an object';
	return (JSON.stringify(value) ?? String(value)).slice(0, 80);
}

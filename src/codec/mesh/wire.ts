/**
 * The building blocks of the mesh formats. One declaration gives a format's type, writer and reader:
 *
 *     const HOLDINGS = wire.tuple({ miner: wire.miner, sectors: wire.bitfield(BOUNDS) });
 *     type Holdings = wire.Value<typeof HOLDINGS>;
 *
 * Only readers check values. `message` runs the reader on what it writes, so it cannot encode what peers would refuse.
 */
import { hexToBytes } from '@noble/hashes/utils.js';
import type { Bitfield } from '../../domain/bitfield.ts';
import type { ActorId, Epoch, Hex32, NodeId, SectorNumber, WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { isWindowProofType } from '../../domain/proofs/proof.ts';
import type { ChallengeKey } from '../../domain/work.ts';
import { badCbor, cborBytes, cborInteger, cborList, cborText, cborTuple, decodeCbor, encodeCbor } from '../cbor.ts';
import { type BitfieldBounds, decodeMeshBitfield, encodeMeshBitfield } from '../chain/rle-plus.ts';

export const U32_MAX = 0xffff_ffff;
export const U53_MAX = Number.MAX_SAFE_INTEGER;
/** Truncated hashes are used only where a collision is harmless. */
export const SHORT_HASH_BYTES = 8;
export const CHALLENGE_KEY_BYTES = 16;

const HASH_BYTES = 32;
/** The prover reads randomness as a field element below 2^254, so the two highest bits of its last byte are clear. */
const UNMASKED_BITS = 0xc0;
const BASE58 = /^[1-9A-HJ-NP-Za-km-z]+$/;

/** Converts between a value and its CBOR item. */
export interface Format<T> {
	/** Throws `bad-cbor` or another codec error. `what` names the field in the error. */
	read(this: void, item: unknown, what: string): T;
	write(this: void, value: T): unknown;
	/** The number of items that an `inline` field takes in its tuple. */
	readonly width?: number;
}

export type Value<F> = F extends Format<infer T> ? T : never;
export type Values<F> = { readonly [Name in keyof F]: Value<F[Name]> };
type Fields = Readonly<Record<string, Format<unknown>>>;
type Variant<F> = { [Kind in keyof F]: { readonly kind: Kind } & Value<F[Kind]> }[keyof F];
type KeyOf<T> = (member: T) => string | number;

/** Converts between a value and its bytes. Both directions throw the reader's errors. */
export interface Message<T> {
	readonly encode: (value: T) => Uint8Array;
	readonly decode: (bytes: Uint8Array) => T;
}

export function message<T>(what: string, maxBytes: number, format: Format<T>): Message<T> {
	return {
		encode(value) {
			const item = format.write(value);
			format.read(item, what);
			return cborBytes(encodeCbor(item), 1, maxBytes, what);
		},
		decode: (encoded) => format.read(decodeCbor(encoded, maxBytes, what), what),
	};
}

/** The fields, in their order on the wire. `appended` holds a last field that may be absent. */
export function tuple<F extends Fields>(fields: F): Format<Values<F>>;
export function tuple<F extends Fields, A extends Fields>(
	fields: F,
	appended: A,
): Format<Values<F> & Partial<Values<A>>>;
export function tuple(fields: Fields, appended?: Fields): Format<Record<string, unknown>> {
	const short = fixedTuple(fields);
	if (appended === undefined) return short;
	const long = fixedTuple({ ...fields, ...appended });
	const shortLength = lengthOf(fields);
	const appendedNames = Object.keys(appended);
	return {
		read(item, what) {
			const hasAppended = Array.isArray(item) && item.length > shortLength;
			return hasAppended ? long.read(item, what) : short.read(item, what);
		},
		write(value) {
			const hasAppended = appendedNames.some((name) => value[name] !== undefined);
			return hasAppended ? long.write(value) : short.write(value);
		},
	};
}

/**
 * An object whose fields stand directly in the enclosing tuple. For example, `tuple({ a, b: inline({ c, d }) })` is
 * written as [a, c, d], and not as [a, [c, d]].
 */
export function inline<F extends Fields>(fields: F): Format<Values<F>> {
	return { ...tuple(fields), width: lengthOf(fields) };
}

function fixedTuple(fields: Fields): Format<Record<string, unknown>> {
	const all = Object.entries(fields).map(([name, { read, write, width }]) => ({ name, read, write, width }));
	const length = lengthOf(fields);
	return {
		read(item, what) {
			const items = cborTuple(item, length, what);
			const value: Record<string, unknown> = {};
			let at = 0;
			for (const { name, read, width } of all) {
				value[name] = read(width === undefined ? items[at] : items.slice(at, at + width), name);
				at += width ?? 1;
			}
			return value;
		},
		write(value) {
			const items: unknown[] = [];
			for (const { name, write, width } of all) {
				if (width === undefined) items.push(write(value[name]));
				else items.push(...(write(value[name]) as unknown[]));
			}
			return items;
		},
	};
}

function lengthOf(fields: Fields): number {
	return Object.values(fields).reduce((sum, { width = 1 }) => sum + width, 0);
}

/** One of several tuples, with its index as an extra first item. The value names the tuple in `kind`. */
export function union<F extends Fields>(tuples: F): Format<Variant<F>>;
export function union(tuples: Fields): Format<{ readonly kind: string }> {
	const kinds = oneOf(Object.keys(tuples));
	const tupleOf = (kind: string): Format<object> => tuples[kind] as Format<object>;
	return {
		read(item, what) {
			const items = cborList(item, U32_MAX, what);
			const kind = kinds.read(items[0], 'kind');
			return { kind, ...tupleOf(kind).read(items.slice(1), what) };
		},
		write: (value) => [kinds.write(value.kind), ...(tupleOf(value.kind).write(value) as unknown[])],
	};
}

export function list<T>({ read, write }: Format<T>, maxLength: number): Format<readonly T[]> {
	return {
		read: (item, what) => cborList(item, maxLength, what).map((member) => read(member, what)),
		write: (members) => members.map(write),
	};
}

/** A list with strictly ascending keys, so that its members have exactly one encoding. */
export function ascending<T>(member: Format<T>, maxLength: number, keyOf: KeyOf<T>): Format<readonly T[]> {
	return where(list(member, maxLength), 'must be in ascending order', (members) =>
		members.every((next, i) => i === 0 || keyOf(members[i - 1] as T) < keyOf(next)),
	);
}

/** An `ascending` list whose writer sorts the members and keeps one for each key. A string is its own key. */
export function set<T>(member: Format<T>, maxLength: number, keyOf: KeyOf<T> = String): Format<readonly T[]> {
	const { read, write } = ascending(member, maxLength, keyOf);
	return {
		read,
		write(members) {
			const distinct = new Map(members.map((each) => [keyOf(each), each]));
			return write([...distinct.values()].sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1)));
		},
	};
}

export function nonEmpty<T>(format: Format<readonly T[]>): Format<readonly T[]> {
	return where(format, 'must not be empty', (members) => members.length > 0);
}

export function nullable<T>({ read, write }: Format<T>): Format<T | null> {
	return {
		read: (item, what) => (item === null ? null : read(item, what)),
		write: (value) => (value === null ? null : write(value)),
	};
}

/** Refuses the values that break a rule. The error is the field's name followed by `rule`. */
export function where<T>(format: Format<T>, rule: string, holds: (value: T) => boolean): Format<T> {
	return {
		...format,
		read(item, what) {
			const value = format.read(item, what);
			if (!holds(value)) throw badCbor(`${what} ${rule}`);
			return value;
		},
	};
}

/** A value that has another shape in memory than on the wire. */
export function convert<W, T>(
	{ read, write }: Format<W>,
	fromWire: (sent: W) => T,
	toWire: (value: T) => W,
): Format<T> {
	return { read: (item, what) => fromWire(read(item, what)), write: (value) => write(toWire(value)) };
}

/** A value that is its own CBOR item. */
function plain<T>(read: Format<T>['read']): Format<T> {
	return { read, write: (value) => value };
}

export function integer<T extends number = number>(min: number, max: number): Format<NoInfer<T>> {
	return plain((item, what) => cborInteger(item, min, max, what) as T);
}

export function text<T extends string = string>(maxLength: number): Format<NoInfer<T>> {
	return plain((item, what) => cborText(item, maxLength, what) as T);
}

export function bytes(minLength: number, maxLength: number = minLength): Format<Uint8Array> {
	return plain((item, what) => cborBytes(item, minLength, maxLength, what));
}

/** `length` bytes, which are hex digits in memory. */
export function hex<T extends string = string>(length: number): Format<NoInfer<T>> {
	return { read: (item, what) => cborBytes(item, length, length, what).toHex() as T, write: hexBytes };
}

/** An enum that is encoded as an index into `names`. */
export function oneOf<const T extends string>(names: readonly T[]): Format<T> {
	return {
		read: (item, what) => names[cborInteger(item, 0, names.length - 1, what)] as T,
		write: (name) => names.indexOf(name),
	};
}

export function bitfield(bounds: BitfieldBounds): Format<Bitfield> {
	return convert(bytes(0, bounds.maxBytes), (encoded) => decodeMeshBitfield(encoded, bounds), encodeMeshBitfield);
}

export const hexBytes = (digits: string): Uint8Array => hexToBytes(digits);

/** An item that the enclosing format reads later, when it knows the other fields. */
export const unknown = plain((item) => item);
export const boolean = plain((item, what) => {
	if (typeof item !== 'boolean') throw badCbor(`${what} is not a boolean`);
	return item;
});
export const u32 = integer(0, U32_MAX);
export const u53 = integer(0, U53_MAX);
export const epoch = integer<Epoch>(-U53_MAX, U53_MAX);
export const miner = integer<ActorId>(0, U53_MAX);
/** Excludes the largest safe integer, because a bitfield stores the exclusive end of each run. */
export const sector = integer<SectorNumber>(0, U53_MAX - 1);
export const windowProofType = where(u32, 'must be a WindowPoSt type', isWindowProofType);
export const node = where(text<NodeId>(limits.peerIdChars), 'must be a peer id', (id) => BASE58.test(id));
export const hash = hex<Hex32>(HASH_BYTES);
export const shortHash = hex(SHORT_HASH_BYTES);
export const work = hex<WorkId>(HASH_BYTES);
export const challengeKey = hex<ChallengeKey>(CHALLENGE_KEY_BYTES);
export const randomness = where(hash, 'must be masked', (digits) => {
	const lastByte = Number.parseInt(digits.slice(-2), 16);
	return (lastByte & UNMASKED_BITS) === 0;
});

export const cborNodeId = node.read;
export const cborWorkId = work.read;

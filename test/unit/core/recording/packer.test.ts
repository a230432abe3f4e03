import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sealEnvelope } from '../../../../src/codec/mesh/envelope.ts';
import { Packer, putSnapshot, Unpacker } from '../../../../src/core/recording/index.ts';
import { SortedMap } from '../../../../src/core/runtime/index.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { isPosterError } from '../../../../src/domain/errors.ts';
import { fc } from '../../../support/seeded.ts';
import { envelope as anyEnvelope } from '../../codec/mesh-arbitraries.ts';

const anyBitfield = fc.array(fc.nat(Number.MAX_SAFE_INTEGER - 1), { maxLength: 20 }).map(Bitfield.of);
const anyHash = fc.uint8Array({ minLength: 32, maxLength: 32 }).map((bytes) => Buffer.from(bytes).toString('hex'));
const anyText = fc.oneof(fc.string({ unit: 'grapheme', maxLength: 200 }), anyHash, fc.constant('A'.repeat(64)));

const { value: anyValue } = fc.letrec<{ value: unknown }>((tie) => ({
	value: fc.oneof(
		{ depthSize: 'small' },
		fc.constantFrom(null, undefined, true, false),
		fc.integer({ min: Number.MIN_SAFE_INTEGER, max: Number.MAX_SAFE_INTEGER }),
		fc.integer({ min: -300, max: 300 }),
		fc.bigInt(),
		anyText,
		fc.uint8Array({ maxLength: 50 }),
		anyBitfield,
		fc.array(tie('value'), { maxLength: 5 }),
		fc.dictionary(fc.string({ maxLength: 9 }), tie('value'), { maxKeys: 5, noNullPrototype: true }),
		fc.array(fc.tuple(fc.integer(), tie('value')), { maxLength: 5 }).map(mapOf),
		fc.array(fc.tuple(fc.string({ maxLength: 5 }), tie('value')), { maxLength: 5 }).map(mapOf),
	),
}));

function mapOf<K extends string | number>(entries: readonly (readonly [K, unknown])[]): SortedMap<K, unknown> {
	const map = new SortedMap<K, unknown>();
	for (const [key, value] of entries) map.set(key, value);
	return map;
}

function packed(...values: readonly unknown[]): Uint8Array {
	const packer = new Packer();
	for (const value of values) packer.put(value);
	return packer.take();
}

/** A copy with every object's fields in reverse order. */
function turned(value: unknown): unknown {
	if (Array.isArray(value)) return value.map(turned);
	if (typeof value !== 'object' || value === null || Object.getPrototypeOf(value) !== Object.prototype) return value;
	return Object.fromEntries(
		Object.entries(value)
			.reverse()
			.map(([name, member]) => [name, turned(member)]),
	);
}

test('all kinds of plain data round-trip across several chunks', async () => {
	await fc.assert(
		fc.property(fc.array(fc.array(anyValue, { maxLength: 4 }), { maxLength: 4 }), (parts) => {
			const packer = new Packer();
			const unpacker = new Unpacker();
			for (const values of parts) {
				for (const value of values) packer.put(value);
				const found = [...unpacker.read(packer.take())];
				assert.deepEqual(packed(...found), packed(...values));
				assert.deepEqual(JSON.stringify(found, shown), JSON.stringify(values, shown));
			}
		}),
	);
});

/** JSON, extended to the core's other value types. */
function shown(_name: string, value: unknown): unknown {
	if (typeof value === 'bigint') return `${value}n`;
	if (value === undefined) return 'undefined';
	if (value instanceof SortedMap) return [...value];
	if (value instanceof Bitfield) return value.runs;
	if (typeof value !== 'object' || value === null || Array.isArray(value) || value instanceof Uint8Array) return value;
	return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}

test('equal data have equal bytes, whatever the order in which fields were set', async () => {
	await fc.assert(fc.property(anyValue, (value) => assert.deepEqual(packed(turned(value)), packed(value))));
});

test('writing in steps gives the same bytes as writing at once', async () => {
	await fc.assert(
		fc.property(anyValue, (value) => {
			const packer = new Packer();
			for (const _ of packer.putInSteps(value));
			assert.deepEqual(packer.take(), packed(value));
		}),
	);
});

test("a snapshot can pause between the miners of a storage node's holdings", () => {
	const scattered = Bitfield.of(Array.from({ length: 1000 }, (_, i) => 4 * i));
	const own = mapOf(Array.from({ length: 40 }, (_, i) => [1000 + i, scattered]));
	const packer = new Packer();
	const steps = Array.from(putSnapshot(packer, { holdings: { own } }), () => packer.take().length);
	assert.equal(Math.round(Math.max(...steps) / packed(scattered).length), 1);
});

test('a statement is stored as its raw bytes, and its envelope is decoded from them', async () => {
	await fc.assert(
		fc.property(anyEnvelope, (envelope) => {
			const raw = sealEnvelope(envelope, () => new Uint8Array(64));
			const bytes = packed({ envelope, raw });
			assert.ok(bytes.length < raw.length + 8);
			assert.deepEqual([...new Unpacker().read(bytes)], [{ envelope, raw }]);
		}),
	);
});

test('output after a reset can be read on its own', () => {
	const packer = new Packer();
	packer.put({ name: 'value' });
	packer.reset();
	packer.put({ name: 'value' });
	assert.deepEqual(packer.take(), packed({ name: 'value' }));
});

test('floats, functions and class instances are rejected', () => {
	for (const value of [0.5, Number.NaN, () => 1, new Date(), new Map()])
		assert.throws(() => packed(value), /the core holds/);
});

test('arbitrary bytes decode to bounded output or are rejected as malformed', async () => {
	const valid = fc.tuple(anyValue, fc.nat(), fc.nat(255)).map(([value, at, byte]) => {
		const bytes = packed(value);
		bytes[at % bytes.length] = byte;
		return bytes;
	});
	await fc.assert(
		fc.property(fc.oneof(fc.uint8Array({ maxLength: 300 }), valid), (bytes) => {
			try {
				for (const _ of new Unpacker().read(bytes));
			} catch (error) {
				assert.ok(isPosterError(error), String(error));
			}
		}),
		{ numRuns: 2_000 },
	);
});

test('oversized counts, undefined references and excessive nesting are rejected', () => {
	const huge = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x0f];
	for (const tag of [7, 10, 11, 12, 13, 14]) {
		assert.throws(() => [...new Unpacker().read(Uint8Array.of(tag, ...huge))], { code: 'bad-packed' }, `tag ${tag}`);
	}
	for (const tag of [9, 15]) {
		assert.throws(() => [...new Unpacker().read(Uint8Array.of(tag, 3))], /reference 3 is undefined/);
	}
	const deep = new Uint8Array(2_000).map((_, i) => (i % 2 === 0 ? 13 : 1));
	assert.throws(() => [...new Unpacker().read(deep)], /more than 32 deep/);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hexToBytes } from '@noble/hashes/utils.js';
import { decodeCbor, encodeCbor } from '../../../src/codec/cbor.ts';
import { isPosterError } from '../../../src/domain/errors.ts';
import { fc } from '../../support/seeded.ts';

const refused = (error: unknown): boolean => isPosterError(error, 'bad-cbor');
const values = fc.letrec((tie) => ({
	value: fc.oneof(
		{ depthSize: 'small' },
		fc.maxSafeInteger(),
		fc.string(),
		fc.boolean(),
		fc.constant(null),
		fc.uint8Array(),
		fc.array(tie('value')),
		fc.dictionary(fc.string(), tie('value'), { noNullPrototype: true }),
	),
})).value;

test('values round trip', async () => {
	await fc.assert(
		fc.property(values, (value) => {
			assert.deepEqual(decodeCbor(encodeCbor(value), 1 << 20, 'value'), value);
		}),
	);
});

test('non-canonical encodings are rejected', () => {
	const forms: readonly (readonly [why: string, hex: string])[] = [
		['an integer longer than needed', '1801'],
		['a length longer than needed', '580161'],
		['an integer as half float', 'f93c00'],
		['an integer as double', 'fb3ff0000000000000'],
		['a float of 32 bits', 'fa3fc00000'],
		['undefined', 'f7'],
		['bytes of indefinite length', '5f4161ff'],
		['a list of indefinite length', '9f01ff'],
		['map keys out of order', 'a2616201616102'],
		['a map key twice', 'a2616101616102'],
		['a bignum', 'c24101'],
		['a byte too many', '0100'],
		['a byte too few', '4261'],
		['nothing', ''],
	];
	for (const [why, hex] of forms) assert.throws(() => decodeCbor(hexToBytes(hex), 100, 'value'), refused, why);
});

test('the size limit is checked before parsing', () => {
	assert.throws(() => decodeCbor(new Uint8Array(101), 100, 'value'), /at most 100/);
});

test('bytes come out as plain arrays whose slice copies', () => {
	const [inner] = decodeCbor(Buffer.from(encodeCbor([Uint8Array.of(1, 2)])), 100, 'value') as [Uint8Array];
	assert.equal(inner.constructor, Uint8Array);
	assert.equal(encodeCbor(['x'.repeat(5000)]).constructor, Uint8Array);
});

test('an encoded value holds no more memory than its bytes', () => {
	const bytes = encodeCbor([1, new Uint8Array(300)]);
	assert.equal(bytes.buffer.byteLength, bytes.length);
});

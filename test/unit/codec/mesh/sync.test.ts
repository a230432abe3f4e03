import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeCbor, encodeCbor } from '../../../../src/codec/cbor.ts';
import {
	decodeDigest,
	decodePull,
	decodePullAnswer,
	encodeDigest,
	encodePull,
	encodePullAnswer,
} from '../../../../src/codec/mesh/sync.ts';
import { fc } from '../../../support/seeded.ts';
import { digest, plain, pull } from '../mesh-arbitraries.ts';

test('digests, pulls and pull responses round trip', async () => {
	await fc.assert(fc.property(digest, (value) => assert.deepEqual(decodeDigest(encodeDigest(value)), value)));
	await fc.assert(fc.property(pull, (value) => assert.deepEqual(decodePull(encodePull(value)), value)));
	const answer = plain({
		statements: fc.array(plain({ bytes: fc.uint8Array({ minLength: 1, maxLength: 90 }), ageMs: fc.maxSafeNat() })),
		roster: fc.option(fc.uint8Array({ minLength: 1, maxLength: 90 })),
		more: fc.boolean(),
	});
	await fc.assert(fc.property(answer, (value) => assert.deepEqual(decodePullAnswer(encodePullAnswer(value)), value)));
});

test('garbage on the sync protocol is refused with a code', async () => {
	await fc.assert(
		fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
			for (const decode of [decodeDigest, decodePull, decodePullAnswer]) {
				assert.throws(() => decode(bytes), { code: 'bad-cbor' });
			}
		}),
	);
});

test('unordered lists are rejected', async () => {
	const [value] = await fc.sample(
		digest.filter(({ records }) => records.length >= 2),
		{ numRuns: 1 },
	);
	assert.ok(value);
	const fields = decodeCbor(encodeDigest(value), Infinity, 'digest');
	const turned = fields.with(2, fields[2].toReversed());
	assert.throws(() => decodeDigest(encodeCbor(turned)), /ascending/);
});

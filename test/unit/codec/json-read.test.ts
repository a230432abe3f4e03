import assert from 'node:assert/strict';
import { test } from 'node:test';
import { base64pad } from 'multiformats/bases/base64';
import { readBytes, writeBytes } from '../../../src/codec/json-read.ts';
import { fc } from '../../support/seeded.ts';

function orRefusal(decode) {
	try {
		return decode();
	} catch {
		return 'refused';
	}
}

test('base64 is accepted and refused as by the decoder of multiformats', async () => {
	const texts = fc.string({ unit: fc.constantFrom(...'AAQQgw9+/===- _\né'), maxLength: 9 });
	const agrees = (text) =>
		assert.deepEqual(
			orRefusal(() => readBytes(text, 'value')),
			orRefusal(() => base64pad.baseDecode(text)),
		);
	for (const text of ['', '=', 'QQ', 'QQ=', 'QQ==', 'QQ===', 'QR==', 'Q', 'QQ==QQ==', 'Q Q==', 'QQ==\n']) agrees(text);
	await fc.assert(fc.property(texts, agrees), { numRuns: 2000 });
	assert.throws(() => readBytes('QR==', 'Params'), { code: 'bad-json', message: /^Params should be base64/ });
});

test('bytes are written as padded base64, as Go reads them', () => {
	assert.equal(writeBytes(Uint8Array.of(0, 251, 255).subarray(1)), '+/8=');
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toHex } from '../../../src/codec/hex.ts';
import { fc } from '../../support/seeded.ts';

test('bytes become two lower-case digits each', async () => {
	await fc.assert(
		fc.property(fc.uint8Array({ maxLength: 64 }), (bytes) => {
			assert.equal(toHex(bytes), Buffer.from(bytes).toString('hex'));
		}),
	);
});

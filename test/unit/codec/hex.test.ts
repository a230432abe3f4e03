import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toHex } from '../../../src/codec/hex.ts';

test('a view is encoded without the rest of its buffer', () => {
	assert.equal(toHex(Uint8Array.of(1, 0, 0xab, 2).subarray(1, 3)), '00ab');
});

/** Shows that the conformance harness can fail. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeMeshBitfield } from '../../src/codec/chain/rle-plus.ts';
import { bitfieldWith } from './kinds/bitfields.ts';
import { runConformance } from './run.ts';

test('the suite catches an encoder that leaves a trailing zero byte, and repeats the case by its number', async () => {
	const options = { seed: 1, cases: 100, kinds: { bitfield: [100, bitfieldWith(encodeMeshBitfield)] as const } };
	const { ok, examples } = await runConformance(options);
	assert.equal(ok, false);
	assert.match(examples[0]?.error ?? '', /bitfield not minimally encoded/);
	assert.match(examples[0]?.request ?? '', /00"}$/);
	assert.deepEqual((await runConformance({ ...options, only: examples[0]?.number })).examples, examples);
});

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { NEEDED } from '../../../../../src/io/chain/rpc/methods.ts';

test('the manual names exactly the methods that a proof needs', () => {
	const manual = readFileSync(new URL('../../../../../docs/miners.md', import.meta.url), 'utf8');
	const [paragraph] = /^A proof needs .*/m.exec(manual);
	assert.deepEqual(paragraph.match(/(?<=`)\w+(?=`)/g), Object.values(NEEDED).flat());
});

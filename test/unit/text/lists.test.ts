import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minersText } from '../../../src/text/lists.ts';

test('text names at most four miners', () => {
	const text = (count) => minersText(Array.from({ length: count }, (_, index) => `f0${index}`));
	assert.deepEqual([1, 2, 4, 40].map(text), [
		'f00',
		'f00 and f01',
		'f00, f01, f02 and f03',
		'f00, f01, f02 and 37 more miners',
	]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setBounded } from '../../../../src/domain/collections/bounded-map.ts';

test('the oldest entry gives way to a new one, and to none that was there already', () => {
	const map = new Map([
		['a', 1],
		['b', 2],
	]);
	setBounded(map, 'a', 3, 2);
	assert.deepEqual(
		[...map],
		[
			['b', 2],
			['a', 3],
		],
	);
	setBounded(map, 'c', 4, 2);
	assert.deepEqual(
		[...map],
		[
			['a', 3],
			['c', 4],
		],
	);
});

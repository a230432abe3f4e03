import assert from 'node:assert/strict';
import { test } from 'node:test';
import { grouped, SortedMap } from '../../../../src/core/runtime/index.ts';
import { Random } from '../../../sim/common/random.ts';

test('the order and the groups follow every insertion, replacement and deletion', () => {
	const random = Random.of(1, 'sorted map');
	const byRest = grouped((value: number) => value % 7);
	const map = new SortedMap<number, number>();
	const model = new Map<number, number>();
	for (let i = 0; i < 500; i++) {
		const key = random.between(0, 20);
		const value = random.between(0, 100);
		const earlier = map.keys();
		const copy = [...map.keys()];
		const isDeleted = random.chance(400);
		for (const each of [map, model]) {
			if (isDeleted) each.delete(key);
			else each.set(key, value);
		}
		const entries = [...model].sort(([a], [b]) => a - b);
		assert.deepEqual([...map], entries);
		assert.deepEqual(earlier, copy, 'an iteration in progress is not disturbed');
		// The index begins on a map that has entries.
		if (i < 30) continue;
		assert.deepEqual(
			[...byRest(map)].map(([rest, group]) => [rest, [...group]]),
			[...Map.groupBy(entries, ([, member]) => member % 7)].sort(([a], [b]) => a - b),
		);
	}
});

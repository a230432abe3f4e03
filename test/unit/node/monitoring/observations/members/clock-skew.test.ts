import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clockSkew } from '../../../../../../src/node/monitoring/observations/members/clock-skew.ts';

const judge = (self, offsets) => [
	...clockSkew(
		self,
		Object.entries(offsets).map(([name, ms]) => ({ name, ms })),
	),
];

test('only the member that differs from all others blames its clock', () => {
	const [[subject, facts]] = judge('a', { b: 600_000, c: 600_020 });
	assert.deepEqual([subject, facts.node], ['a', 'a']);
	assert.match(facts.reason, /a is 10 min behind b, c/);
	assert.deepEqual(judge('b', { a: -600_000, c: 20 }), []);
	assert.deepEqual(judge('b', { a: -600_000, c: 600_000 }), []);
	assert.deepEqual(judge('a', { b: 5_000, c: 5_000 }), []);
});

test('two members whose clocks differ raise one alarm that blames neither', () => {
	for (const [[subject, facts]] of [judge('a', { b: 9_000 }), judge('b', { a: -9_000 })]) {
		assert.deepEqual([subject, facts.node], ['a and b', undefined]);
	}
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import { fc } from '../../support/seeded.ts';

const numbers = fc.array(fc.nat({ max: 200 }), { maxLength: 60 });
const sorted = (set: Set<number>): number[] => [...set].sort((a, b) => a - b);

test('set operations on runs agree with sets of numbers', async () => {
	await fc.assert(
		fc.property(numbers, numbers, (left, right) => {
			const a = Bitfield.of(left);
			const b = Bitfield.of(right);
			const setA = new Set(left);
			const setB = new Set(right);
			assert.deepEqual([...a], sorted(setA));
			assert.equal(a.size, setA.size);
			assert.deepEqual([...a.union(b)], sorted(setA.union(setB)));
			assert.deepEqual([...a.intersect(b)], sorted(setA.intersection(setB)));
			assert.deepEqual([...a.subtract(b)], sorted(setA.difference(setB)));
			assert.equal(a.isSubsetOf(b), setA.isSubsetOf(setB));
			for (let value = 0; value <= 201; value++) assert.equal(a.has(value), setA.has(value), `has(${value})`);
			assert.ok(a.equals(Bitfield.of([...left, ...left])));
		}),
	);
});

test('runs are canonical: no two touch', async () => {
	await fc.assert(
		fc.property(numbers, numbers, (left, right) => {
			const { runs } = Bitfield.of(left).union(Bitfield.of(right));
			for (let i = 1; i < runs.length; i++) assert.ok((runs[i]?.start ?? 0) > (runs[i - 1]?.end ?? 0));
		}),
	);
});

test('slices split a set, and concat joins them again', async () => {
	await fc.assert(
		fc.property(numbers, fc.nat({ max: 200 }), (values, cut) => {
			const set = Bitfield.of(values);
			const low = set.slice(0, cut);
			assert.deepEqual([...low], sorted(new Set(values.filter((value) => value < cut))));
			assert.deepEqual(Bitfield.concat([low, set.slice(cut, 201)]), set);
		}),
		{ seed: 1 },
	);
});

test('comparing a few sectors with a large set reads only a few of its runs', () => {
	const large = Bitfield.ofBounds(Array.from({ length: 200_000 }, (_, i) => i));
	let reads = 0;
	const get = (bounds: readonly number[], key: PropertyKey) => {
		reads++;
		return Reflect.get(bounds, key);
	};
	Object.assign(large, { bounds: new Proxy(large.bounds, { get }) });
	const few = Bitfield.of([2, 100_001, 199_998]);
	assert.deepEqual([...large.intersect(few)], [2, 199_998]);
	assert.deepEqual([...few.intersect(large)], [2, 199_998]);
	assert.deepEqual([...few.subtract(large)], [100_001]);
	assert.ok(reads < 1_000, `${reads} reads`);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { judge } from '../long/interop/faults/run.ts';

test('a fault case passes only if it is won cleanly, or lost and listed as unwinnable', () => {
	const passes = (unwinnable, outcome) => judge({ unwinnable }, { falseFaults: [], ...outcome }).ok;
	const outcomes = [{}, { lost: 'late' }, { falseFaults: [1] }, { lost: 'late', error: 'an invalid proof' }];
	assert.deepEqual(
		outcomes.map((outcome) => [passes(undefined, outcome), passes('a reason', outcome)]),
		[
			[true, false],
			[false, true],
			[false, false],
			[false, false],
		],
	);
});

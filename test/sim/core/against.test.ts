import assert from 'node:assert/strict';
import { test } from 'node:test';
import { releasedSource } from '../../support/released-source.ts';
import { loadRelease } from './against.ts';
import { FAULT_CLASSES } from './faults.ts';

test('an excused miss fails only if release 0.5 missed less', { skip: releasedSource('0.5').skip }, async () => {
	const compare = await loadRelease('0.5');
	// The release misses one partition of this seed, with an excuse.
	const wanted = { seed: 8_100_181, nodes: 4, kind: 'short', classes: FAULT_CLASSES };
	const violations = (only: readonly number[] | null, several: number): readonly string[] =>
		compare(wanted, only, { missed: [], violations: [], excusedBy: { several } }).violations;
	assert.deepEqual(violations(null, 1), []);
	assert.deepEqual(violations([], 1), ['an excuse hides a regression: release 0.5 misses 0 partitions, not 1']);
});

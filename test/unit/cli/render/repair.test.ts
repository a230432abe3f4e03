import assert from 'node:assert/strict';
import { test } from 'node:test';
import { repairProgress } from '../../../../src/cli/render/repair.ts';

const MIB = 1024 * 1024;

test('the rate of a resumed repair counts only the bytes of this run', () => {
	const describe = repairProgress(7, 0, 2);
	const total = 32_768 * MIB;
	assert.equal(describe(4096 * MIB, total, 0), 'Sector 7 (1 of 2): 12 % of 32 GiB');
	describe(8192 * MIB, total, 1);
	assert.match(describe(8200 * MIB, total, 101), / 83\.9 MB\/s, 5m07s left$/);
});

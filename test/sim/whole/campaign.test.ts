import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isOverBudget, playAll } from './campaign.ts';

test('a run may send 1.3 messages per fault, and a replay of a few seeds more', () => {
	assert.deepEqual([isOverBudget(130, 100), isOverBudget(131, 100), isOverBudget(6, 3)], [false, true, false]);
});

test('a seed repeats exactly: every timer, log line and notification', async () => {
	const runs = [];
	await playAll([54, 54], { jobs: 1, trace: true }, (_seed, played) => runs.push(played));
	assert.ok(runs[0].trace.some((line) => /^\d+ to ops: \[resolved\]/.test(line)));
	assert.deepEqual(runs[0].findings, []);
	assert.deepEqual(runs[1], runs[0]);
});

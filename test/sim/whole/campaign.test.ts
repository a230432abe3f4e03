import assert from 'node:assert/strict';
import { test } from 'node:test';
import { playAll } from './campaign.ts';

test('a seed repeats exactly: every timer, log line and notification', async () => {
	const runs = [];
	await playAll([46, 46], { jobs: 1, trace: true }, (_seed, played) => runs.push(played));
	assert.ok(runs[0].trace.some((line) => /^\d+ to ops: \[resolved\]/.test(line)));
	assert.deepEqual(runs[0].findings, []);
	assert.deepEqual(runs[1], runs[0]);
});

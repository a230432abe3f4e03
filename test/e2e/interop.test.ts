import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInterop } from '../long/interop/run.ts';

test('every adapter delivers verified proofs, although a prover is killed', async () => {
	const failures = [];
	const { ok, kills } = await runInterop({ short: true }, (step) => step.ok || failures.push(step));
	assert.deepEqual({ failures, ok, kills }, { failures: [], ok: true, kills: 1 });
});

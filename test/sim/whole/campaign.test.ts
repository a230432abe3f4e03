import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LONG } from '../../support/sweep.ts';
import { isOverBudget, playAll } from './campaign.ts';
import { range } from './layout.ts';
import { drawPlan, type Plan } from './plan.ts';

test('a run may send 1.3 messages per fault, and a replay of a few seeds more', () => {
	assert.deepEqual([isOverBudget(130, 100), isOverBudget(131, 100), isOverBudget(6, 3)], [false, true, false]);
});

test('a seed repeats exactly: every timer, log line and notification', LONG, async () => {
	// A new kind of fault changes every seed, so the test looks for a short plan that notifies.
	const isShort = ({ old, faults, repair, layout }: Plan): boolean =>
		!old &&
		faults.length === 1 &&
		faults[0].kind === 'fee-debt' &&
		repair === 'after the proofs' &&
		layout.miners.length === 1;
	const seed = range(20_000, 1).find((one) => isShort(drawPlan(one)));
	const runs = [];
	const one = { kind: 'faults', seed } as const;
	await playAll([one, one], 1, (_seed, played) => runs.push(played));
	assert.ok(runs[0].trace.some((line) => /^\d+ to ops: \[resolved\]/.test(line)));
	assert.deepEqual(runs[0].findings, []);
	assert.deepEqual(runs[1], runs[0]);
});

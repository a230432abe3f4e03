import assert from 'node:assert/strict';
import { test } from 'node:test';
import { judge, runFaults, selectCases } from '../long/interop/faults/run.ts';
import { runInterop } from '../long/interop/run.ts';

test('every adapter delivers verified proofs, although a prover is killed', async () => {
	const failures = [];
	const { ok, kills } = await runInterop({ short: true }, (step) => step.ok || failures.push(step));
	assert.deepEqual({ failures, ok, kills }, { failures: [], ok: true, kills: 1 });
});

test('lotus-miner gets its WindowPoSt from the mesh, although the mount of the only storage node is empty', async () => {
	const rows = [];
	const cases = selectCases({ only: ['lotusWorker'], faults: ['empty-mount'], kind: 'window' });
	const { faults } = await runFaults(cases, { epochsLeft: 8 }, (row) => rows.push(row));
	const expected = { cases: 1, lost: 0, falseFaults: 0, errors: 0, verified: 3, unwinnable: [] };
	assert.deepEqual(faults, expected, JSON.stringify(rows));
});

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

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runChecks } from '../../../../../../src/node/monitoring/observations/rehearsal/run-checks.ts';
import { ManualClock } from '../../../../../support/manual-clock.ts';

const BROKEN = [{ code: 'spool-unusable', subject: '/spool', facts: { reason: 'full', advice: 'Free space.' } }];
const check = (name, ...steps) => ({ name, steps: () => steps.map((step) => ({ miners: [], ...step })) });

test('the checks for one miner omit costly steps and the steps of other miners', async (t) => {
	const checks = [
		check('disk', { run: async () => [] }, { miners: [1000], run: async () => BROKEN }),
		check('sender', { miners: [1001], run: assert.fail }),
		check('slots', { isCostly: true, run: assert.fail }),
		{ name: 'peers', steps: undefined },
	];
	assert.deepEqual(await runChecks(new ManualClock(), checks, { signal: t.signal, miner: 1000 }), [
		{ name: 'disk', problems: BROKEN, isComplete: true },
	]);
});

test('a step that is deferred or times out leaves its check incomplete, without a problem', async (t) => {
	const clock = new ManualClock();
	const checks = [check('a', { run: async () => 'later' }), check('b', { run: () => new Promise(() => undefined) })];
	const reports = runChecks(clock, checks, { signal: t.signal, waitMs: 100 });
	clock.advance(100);
	assert.deepEqual(
		await reports,
		['a', 'b'].map((name) => ({ name, problems: [], isComplete: false })),
	);
});

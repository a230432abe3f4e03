/** Some faults of `npm run drill`, without its time limit. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CASES } from '../long/drill/cases.ts';
import { runDrill } from '../long/drill/run.ts';
import { PATIENCE_MS } from '../support/mesh-bench.ts';

const patience = () => ({ namingMs: Infinity, holdMs: 0, waitMs: PATIENCE_MS });

test('one notification names the cause, its fix works, and the alarm clears', { concurrency: true }, async (t) => {
	const drill = (name) =>
		t.test(name, async () => {
			const cases = CASES.filter((each) => each.name === name);
			const rows = [];
			const totals = await runDrill(cases, { jobs: 1, patience }, (row) => rows.push(row));
			const passed = {
				ok: true,
				faults: 1,
				attached: 0,
				namedInTime: 1,
				cleared: 1,
				notifications: 1,
				falseAlarms: 0,
				skipped: [],
			};
			assert.deepEqual(totals, passed, JSON.stringify(rows, null, 2));
		});
	await Promise.all(['firewall', 'disk-unmounted', 'prover-without-slots'].map(drill));
});

/** Some cases of `npm run drill`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runDrill, summarize } from './run.ts';
import { SAMPLE } from './sample.ts';

test('one notification names each cause in time, its fix works, and the alarm clears', async () => {
	const rows = await runDrill(SAMPLE, 1);
	const counts = { faults: 3, attached: 1, namedInTime: 3, cleared: 3, notifications: 3, falseAlarms: 0 };
	const failed = rows.filter(({ ok }) => !ok);
	assert.deepEqual(summarize(rows), { ok: true, ...counts, skipped: [] }, JSON.stringify(failed, null, 2));
});

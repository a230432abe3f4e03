/** Input and output of the mesh-wide reports. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sinceWallMs } from '../../../../src/cli/arguments/since.ts';
import { findClaims } from '../../../../src/cli/commands/claims-change.ts';
import { renderClaims } from '../../../../src/cli/render/claims.ts';
import { renderCsv } from '../../../../src/cli/render/csv.ts';
import { historyCsv, renderHistory } from '../../../../src/cli/render/history.ts';
import { renderMaintenance, renderPlan } from '../../../../src/cli/render/plan.ts';
import { workIdOf } from '../../../../src/domain/ids.ts';
import { maintenance } from '../../../../src/node/monitoring/verdict/planning/maintenance.ts';
import { plan } from '../../../../src/node/monitoring/verdict/planning/plan.ts';
import { claimsReport } from '../../../../src/node/operations/control/views.ts';
import { historyRow, minerWith, prover, situationOf } from '../../../support/operations.ts';
import { systemClock } from '../../../support/system-clock.ts';
import { holder, item, view } from '../../../support/views.ts';

const totals = { proven: 0, missed: 0, posted: 0, landed: 1 };

test("a member's name cannot control the terminal or start a line", async () => {
	const name = 'x\u001b[2J\u009b\u202e\r\nforged';
	const situation = situationOf([minerWith(1000, { 0: 1 })], [{ ...prover('a', 1), name }]);
	const history = { totals, rows: [historyRow(0, { prover: name })] };
	for (const text of [
		renderClaims(claimsReport(view([item({ holders: [holder({ name })] })]), name), undefined, []),
		renderHistory(history),
		historyCsv(history),
		renderPlan({ ...plan(situation, { lose: name }), verdicts: [] }),
		renderMaintenance({ ...(await maintenance(systemClock, situation, { node: name, minutes: 5 })), verdicts: [] }),
	]) {
		assert.match(text, / forged/);
		for (const raw of ['\u001b[2J', '\u009b', '\u202e', '\r', '\nforged']) assert.ok(!text.includes(raw), text);
	}
});

test('CSV quotes text, disarms formulas and leaves numbers alone', () => {
	const values = ['a-1', 'a,"b"', '=1+1', ' @x', '-1+1', 'a;=1', -5, null];
	const lines = renderCsv({ value: (value: (typeof values)[number]) => value }, values).split('\n');
	assert.deepEqual(lines, ['value', 'a-1', '"a,""b"""', `"'=1+1"`, `"' @x"`, `"'-1+1"`, `"a;'=1"`, '-5', '']);
	assert.match(historyCsv({ totals, rows: [historyRow(0)] }), /,25000000,0\.000002500000000000,5,60,55,/);
});

test('--since takes a duration or a date, and refuses to guess', () => {
	const now = Date.UTC(2026, 2, 10);
	for (const text of ['1d', '24 hours ago', '2026-03-09', '2026-03-09 00:00', '2026-03-09T02:00:00+02:00']) {
		assert.equal(sinceWallMs(text, now), Date.UTC(2026, 2, 9), text);
	}
	for (const text of ['', '7', '03/04/2026', '2026-02-30', '2026-13-01', '2027-01-01', '-1d']) {
		assert.throws(() => sinceWallMs(text, now), { name: 'InvalidArgumentError' }, text);
	}
});

test('an ID must match exactly one partition', () => {
	const items = ['abcd1', 'abcd2'].map((start) => item({ work: workIdOf(start.padEnd(64, '0')) }));
	const { claims } = claimsReport(view(items), 'a');
	assert.deepEqual(findClaims(claims, ['ABCD1,abcd2', 'abcd10']), claims);
	for (const id of ['abcd', '', '0']) assert.throws(() => findClaims(claims, [id]), { code: 'usage' });
	assert.throws(() => findClaims(claims, ['abcd1', 'ffff']), { code: 'claims-unknown' });
});

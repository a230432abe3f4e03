/** The texts of the page's sections, without a browser. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { renderHistory } from '../../../../../src/cli/render/history.ts';
import { History } from '../../../../../src/node/monitoring/observations/history/history.ts';
import { withCode } from '../../../../../src/node/operations/dashboard/page/parts.ts';
import { totalsText } from '../../../../../src/node/operations/dashboard/page/plots.ts';
import { trendOf } from '../../../../../src/node/operations/dashboard/trend.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { historyRow } from '../../../../support/operations.ts';
import { textOf } from '../../../../support/page-text.ts';

test('the totals do not count a disputed partition as on chain', () => {
	const history = new History(undefined, new ManualClock());
	for (const index of [0, 1, 2]) history.add(historyRow(index, index === 0 ? { isDisputed: true } : {}));
	assert.match(totalsText(trendOf(history.report(), 0)), /^2 partitions on chain · 1 disputed · 0 missed/);
	assert.match(renderHistory({ ...history.report(), events: [] }), /1 of those proofs lost a dispute/);
});

test('the command of any program is shown as code, and a backtick in a path stays', () => {
	for (const command of ['poster-node status', 'lotus-miner proving workers', 'dmesg', "ls -ld '/mnt/a`b'"]) {
		const parts = withCode(`Run \`${command}\`.`);
		assert.deepEqual([parts[1]?.type, parts.map((part) => textOf(part))], ['code', ['Run ', command, '.']]);
	}
	assert.deepEqual(withCode('/mnt/a`bc`/d is gone'), ['/mnt/a`bc`/d is gone']);
});

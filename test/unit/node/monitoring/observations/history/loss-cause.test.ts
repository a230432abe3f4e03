import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lossCause } from '../../../../../../src/node/monitoring/observations/history/loss-cause.ts';
import { mergeRows } from '../../../../../../src/node/monitoring/observations/history/row.ts';
import { historyRow } from '../../../../../support/operations.ts';

const MINUTE_MS = 60_000;
/** The challenge is at minute 60, and the close at minute 100. */
const TIME = { closeMs: 100 * MINUTE_MS, epochMs: 30_000 };
const MISSED = historyRow(0, { outcome: 'missed', prover: null, message: null });
const SKIPPED = historyRow(0, { skipped: 2 });
const NAME = `${MISSED.miner} deadline ${MISSED.deadline}`;

function event(code, summary, from, to, more = {}) {
	const times = { wallMs: from * MINUTE_MS, endWallMs: to * MINUTE_MS };
	return { kind: 'incident', code, summary, severity: 'critical', miners: [], ...times, ...more };
}

test('a miss is blamed on the members that were down at its close, and not on those before or after', () => {
	const events = [
		event('member-down', 'before', 65, 70),
		event('member-down', 'during', 75, 110),
		event('deadline-missed', NAME, 100, 130, { cause: 'member-down' }),
		event('member-down', 'after', 103, 125),
	];
	assert.equal(lossCause(MISSED, TIME, events), 'during.');
});

test('a miss that nothing explains says what was seen, and blames no unrelated trouble', () => {
	const events = [
		event('member-down', 'ended before the challenge', 30, 59),
		event('member-down', 'a spare', 60, 110, { severity: 'warning' }),
		event('storage-unavailable', 'an old disk', 0, 110),
		event('sender-refused', 'another miner', 60, 110, { miners: ['f09999'] }),
		event('submission-stuck', `${MISSED.miner} deadline 40`, 60, 110),
	];
	assert.match(lossCause(MISSED, TIME, events), /^No proof was on chain, and the mesh had made none.* no other fault/);
	const blind = event('chain-lost', 'no full node', 30, 61, { severity: 'warning' });
	assert.equal(lossCause(MISSED, TIME, [...events, blind]), 'no full node.');
	const stop = event(undefined, 'a was not running', 70, 110, { kind: 'node-stopped', nodes: ['a'] });
	assert.equal(lossCause(MISSED, TIME, [...events, stop]), 'a was not running.');
	assert.equal(lossCause(MISSED, TIME, [stop, event('member-down', 'Down: a', 70, 110)]), 'Down: a.');
});

test('skips are blamed on the sectors that were at risk in their own deadline', () => {
	const risk = (summary, deadlines) => event('sectors-at-risk', summary, 0, 110, { deadlines, detail: 'Sector 7.' });
	const { deadline } = SKIPPED;
	const other = risk('disk-2', [40]);
	assert.equal(lossCause(SKIPPED, TIME, [other, risk('disk-1', [deadline])]), 'disk-1. Sector 7.');
	assert.equal(lossCause(SKIPPED, TIME, [other, risk('disk-1', [deadline, 40])]), 'disk-1.');
	assert.match(lossCause(SKIPPED, TIME, [other]), /^The mesh could not read them. The history has no fault/);
});

test('a cause survives the row of a member that lacks it, but not a proof that turns out to have landed', () => {
	const explained = { ...MISSED, cause: 'why' };
	assert.equal(mergeRows(MISSED, explained).cause, 'why');
	assert.equal(mergeRows(explained, MISSED), explained);
	assert.equal(mergeRows(explained, SKIPPED).cause, undefined);
});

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
	return { kind: 'incident', code, summary, severity: 'critical', miners: [], nodes: [], ...times, ...more };
}

const SENDING = { chainNodes: ['a'], isSending: true };
const UNRELATED = [
	event('member-down', 'A member is down: b', 60, 110),
	event('storage-unavailable', 'an old disk', 0, 110),
	event('chain-lost', 'the full node of another miner', 60, 110, { nodes: ['c'] }),
	event('deadline-at-risk', `${MISSED.miner} deadline 40`, 60, 110, { causeText: 'Another deadline.' }),
];
const causeAmong = (events, watchers = SENDING) => lossCause(MISSED, TIME, [...UNRELATED, ...events], watchers);

test('a miss has the cause that its warning had at the close, or else what that warning saw', () => {
	const warning = event('deadline-at-risk', NAME, 90, 102, { detail: 'partition 0: The fee is too low.' });
	const miss = event('deadline-missed', NAME, 100, 130, { causeText: 'A later fault.' });
	assert.equal(causeAmong([{ ...warning, causeText: 'The prover.' }, miss]), 'The prover.');
	assert.equal(causeAmong([warning, miss]), 'The fee is too low.');
});

test('a miss without a warning is blamed only on its chain nodes, and only if the mesh had to send', () => {
	assert.equal(causeAmong([]), 'No proof was on chain, and the mesh had made none.');
	// The warning is due from minute 90. A full node that was back by then has hidden nothing.
	const blindUntil = (to) => event('chain-lost', 'no full node', 30, to, { severity: 'warning', nodes: ['a'] });
	assert.equal(causeAmong([blindUntil(90)]), 'no full node.');
	assert.equal(causeAmong([blindUntil(89)]), causeAmong([]));
	const stallOf = (name) => event('chain-stalled', `Stalled: ${name}`, 70, 110, { nodes: ['a', 'c'] });
	assert.equal(causeAmong([stallOf('a')]), 'Stalled: a.');
	assert.equal(causeAmong([stallOf('c')]), causeAmong([]));
	assert.equal(causeAmong([stallOf('a'), blindUntil(110)]), 'no full node.');
	const stop = event(undefined, 'a was not running', 70, 110, { kind: 'node-stopped', nodes: ['a'] });
	assert.equal(causeAmong([stop]), 'a was not running.');
	assert.equal(causeAmong([stop, event('member-down', 'Down: a', 70, 110)]), 'Down: a.');
	assert.match(
		causeAmong([stop], { ...SENDING, isSending: false }),
		/^No proof .* did not see why\. a was not running/,
	);
});

test('skips are blamed on the sectors that were at risk in their own deadline', () => {
	const risk = (summary, deadlines) => event('sectors-at-risk', summary, 0, 110, { deadlines, detail: 'Sector 7.' });
	const { deadline } = SKIPPED;
	const other = risk('disk-2', [40]);
	assert.equal(lossCause(SKIPPED, TIME, [other, risk('disk-1', [deadline])]), 'disk-1. Sector 7.');
	assert.equal(lossCause(SKIPPED, TIME, [other, risk('disk-1', [deadline, 40])]), 'disk-1.');
	assert.match(lossCause(SKIPPED, TIME, [other]), /^The mesh could not read them. No alarm says why/);
});

test('a cause survives the row of a member that lacks it, but not a proof that turns out to have landed', () => {
	const explained = { ...MISSED, cause: 'why' };
	assert.equal(mergeRows(MISSED, explained).cause, 'why');
	assert.equal(mergeRows(explained, MISSED), explained);
	assert.equal(mergeRows(explained, SKIPPED).cause, undefined);
});

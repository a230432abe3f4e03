import assert from 'node:assert/strict';
import { test } from 'node:test';
import { renderHistory } from '../../../../../../src/cli/render/history.ts';
import { limits } from '../../../../../../src/domain/limits.ts';
import { History } from '../../../../../../src/node/monitoring/observations/history/history.ts';
import { mergeRows } from '../../../../../../src/node/monitoring/observations/history/row.ts';
import { MemoryStore } from '../../../../../support/fakes/memory-store.ts';
import { ManualClock } from '../../../../../support/manual-clock.ts';
import { historyRow } from '../../../../../support/operations.ts';

function filled(rows: number, maxRows?: number) {
	const store = new MemoryStore();
	const clock = new ManualClock();
	const history = new History(store, clock, maxRows);
	for (let i = 0; i < rows; i++) history.add(historyRow(i));
	const reopen = async () => {
		await history.save();
		const again = new History(store, clock);
		await again.load();
		return again;
	};
	return { store, clock, history, reopen };
}

const times = ({ rows }: { rows: readonly { wallMs: number }[] }) => rows.map(({ wallMs }) => wallMs);

test('the store keeps the newest rows within the count and the age limit', async () => {
	const { clock, reopen } = filled(5, 3);
	assert.deepEqual(times((await reopen()).report()), [2, 3, 4]);
	clock.advance(90 * 86_400_000 + 4);
	assert.deepEqual((await reopen()).report().rows, [historyRow(4)]);
});

test('a full disk and an unreadable entry lose no other row', async () => {
	const { store, history, reopen } = filled(2);
	await store.write([{ type: 'put', key: 'history/row/x', value: Buffer.from('{') }]);
	store.failNext('store-full');
	await assert.rejects(history.save(), { code: 'store-full' });
	assert.deepEqual(times((await reopen()).report()), [0, 1]);
});

test('the totals follow the filters but not the limit', () => {
	const { history } = filled(4);
	history.add(historyRow(9, { miner: 'f02000', outcome: 'missed' }));
	const report = history.report({ miner: 'f01000', sinceWallMs: 1, limit: 2 });
	assert.deepEqual([times(report), report.totals], [[2, 3], { proven: 0, missed: 0, posted: 0, landed: 3 }]);
});

test('the summary names the sectors that the proofs on chain have skipped, also beyond the limit', () => {
	const { history } = filled(0);
	history.add(historyRow(1, { skipped: 2 }));
	history.add(historyRow(2, { outcome: 'posted', skipped: 7, postedSkips: 1 }));
	history.add(historyRow(3, { outcome: 'proven', skipped: 5 }));
	assert.match(renderHistory(history.report({ limit: 1 })), /0 missed\. The proofs on chain skipped 3 sectors\./);
});

test("a prover's and a submitter's row combine in either order", () => {
	const proven = historyRow(1, { outcome: 'proven', signer: null, gasUsed: null });
	const landed = historyRow(1, { stepMs: null, wallMs: 7 });
	assert.deepEqual([mergeRows(proven, landed), mergeRows(landed, proven)], [historyRow(1), historyRow(1)]);
	assert.equal(mergeRows(landed, { ...proven, prover: 'another' }).stepMs, null);
});

test('replication resumes from a stored cursor, and rows that return to their source cause no new change', async () => {
	const { history: source } = filled(limits.historyPage + 2);
	const { history, reopen } = filled(0);
	history.addChanges('a', source.changesAfter(0));
	const copy = await reopen();
	const rest = source.changesAfter(copy.cursorOf('a'));
	copy.addChanges('a', rest);
	assert.deepEqual([rest.rows.length, copy.report()], [2, source.report()]);
	source.addChanges('b', copy.changesAfter(0));
	assert.deepEqual(source.changesAfter(rest.cursor).rows, []);
});

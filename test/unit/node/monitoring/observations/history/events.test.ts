import assert from 'node:assert/strict';
import { test } from 'node:test';
import { renderHistory } from '../../../../../../src/cli/render/history.ts';
import { limits } from '../../../../../../src/domain/limits.ts';
import { incidentsOf } from '../../../../../../src/node/monitoring/alarms/describe.ts';
import { Journal } from '../../../../../../src/node/monitoring/notifications/journal.ts';
import { EventSources } from '../../../../../../src/node/monitoring/observations/history/event-sources.ts';
import { EventLog } from '../../../../../../src/node/monitoring/observations/history/events.ts';
import { writeOf } from '../../../../../../src/node/monitoring/observations/history/table.ts';
import { MemoryStore } from '../../../../../support/fakes/memory-store.ts';
import { ManualClock } from '../../../../../support/manual-clock.ts';
import { silentLog } from '../../../../../support/silent-log.ts';

const totals = { proven: 0, missed: 0, posted: 0, landed: 0 };
const past = (wallMs, endWallMs, id = 'x') => ({
	kind: 'incident',
	id,
	wallMs,
	endWallMs,
	summary: '',
	miners: [],
	nodes: [],
});
const spans = (log) => log.list().map(({ wallMs, endWallMs }) => [wallMs, endWallMs]);

async function open(store = new MemoryStore(), names = ['a', 'b']) {
	const clock = new ManualClock();
	const roster = () => ({ peers: names.map((name) => ({ id: `id-${name}`, name })) });
	const core = { itemOf: (work) => ({ kind: work, miner: 1000, deadline: 3, partition: 1 }) };
	const events = new EventLog(store, clock);
	const sources = new EventSources({ clock, store, roster, core }, events);
	await Promise.all([events.load(), sources.load()]);
	return { store, clock, events, sources };
}

test('an incident that has ended and a recovery show in the history, also after a restart', async () => {
	const { store, clock, sources, events: log } = await open();
	const hub = { emit: (type, facts) => sources.onEvent({ type, facts, wallMs: clock.wallMs() }) };
	const journal = new Journal({ log: silentLog, hub, clock, store }, log);
	for (const count of [19, 3]) {
		journal.update(
			incidentsOf([{ code: 'sectors-faulty', subject: 'f01000', facts: { miner: 'f01000', count } }], 'a', String, 0),
		);
		clock.advance(60_000);
	}
	for (const work of ['recovery', 'post']) hub.emit('included', { work, cid: `bafy-${work}`, height: 70 });
	// An empty declaration fills a gap in the nonces, and recovers nothing.
	hub.emit('included', { work: 'recovery', cid: 'bafy-empty', height: 69, declarations: 0 });
	journal.update([]);
	await sources.save();
	const { events } = await open(store);
	const text = renderHistory({ totals, rows: [], events: events.list() });
	assert.match(text, /2m00s +Sectors are faulty: f01000 \(19 sectors\) \[sectors-faulty\]/);
	assert.match(
		text,
		/- +Sectors of f01000 deadline 3 were declared recovered at epoch 70 \(bafy-recovery\) \[recovery\]/,
	);
	assert.equal(events.list().length, 2);
	assert.deepEqual(events.list({ miner: 'f01001' }), []);
});

test('an open incident keeps its start through a restart, and ends at its last sighting if it stays away', async () => {
	const { store, clock, events } = await open();
	const run = async () => {
		const journal = new Journal({ log: silentLog, hub: { emit() {} }, clock, store }, events);
		await journal.load();
		return journal;
	};
	const alarm = { code: 'fee-debt', subject: 'f01000', facts: { miner: 'f01000', reason: '', advice: '' } };
	const incidents = incidentsOf([alarm], 'a', String, 0);
	const first = await run();
	first.update(incidents);
	clock.advance(60_000);
	await first.save();
	clock.advance(3_600_000);
	assert.deepEqual((await run()).earlierStarts(), [{ id: incidents[0].id, sinceWallMs: 0 }]);
	clock.advance(1);
	const late = await run();
	assert.deepEqual(late.earlierStarts(), []);
	for (const [waitMs, ended] of [
		[600_000, []],
		[1, [[0, 60_000]]],
	]) {
		clock.advance(waitMs);
		late.update([]);
		assert.deepEqual(spans(events), ended);
		assert.equal(events.all().length, 1);
	}
});

test('a message that failed on chain shows once, and one that the mpool refused does not', async () => {
	const { clock, events, sources } = await open();
	const failed = { work: 'post', kind: 'post', cid: 'bafy-failed', height: 70, exit: 16 };
	for (const facts of [failed, failed, { work: 'post', detail: 'nonce too low' }])
		sources.onEvent({ type: 'submission-refused', facts, wallMs: clock.wallMs() });
	assert.equal(events.list().length, 1);
	assert.match(
		renderHistory({ totals, rows: [], events: events.list() }),
		/partition 1 for f01000 deadline 3 failed on chain at epoch 70 with exit code 16 \(bafy-failed\)/,
	);
});

test('a member keeps its name after it is removed, even if this node was stopped then', async () => {
	const { store, sources } = await open();
	await sources.save();
	await (await open(store, ['a'])).sources.save();
	const later = await open(store, ['a']);
	assert.equal(later.sources.nameOf('id-b'), 'b');
	assert.partialDeepStrictEqual(later.events.list(), [
		{ kind: 'member-removed', summary: 'b was removed from the roster' },
	]);
});

test('overlapping reports of an incident merge, a later occurrence stays separate, and replication ends', async () => {
	const { events: a } = await open();
	const { events: b } = await open();
	a.add(past(10, 20));
	a.add(past(40, 50));
	b.add(past(12, 22));
	const cursors = new Map();
	const pull = (to, from) => {
		const { events, cursor } = from.changesAfter(cursors.get(from) ?? 0);
		cursors.set(from, cursor);
		for (const event of events) to.add(event);
		return events.length;
	};
	for (let round = 0; round < 3; round++) {
		pull(a, b);
		pull(b, a);
	}
	assert.equal(pull(a, b) + pull(b, a), 0);
	for (const log of [a, b])
		assert.deepEqual(spans(log), [
			[10, 22],
			[40, 50],
		]);
});

test('the oldest events are dropped when the log is full', async () => {
	const { store, events } = await open();
	for (let i = 0; i <= limits.historyEvents; i++) events.add(past(i, i, `id-${i}`));
	await events.save();
	const kept = spans((await open(store)).events);
	assert.deepEqual([kept.length, kept[0]], [limits.historyEvents, [1, 1]]);
});

test('only the miss is stored as "missed", even if its warning began after the close', async () => {
	const { store, clock, events } = await open();
	const facts = { miner: 'f01000', deadline: 3, partition: 0, reason: '', title: 'A deadline was missed' };
	const alarms = ['deadline-at-risk', 'deadline-missed'].map((code) => ({ code, subject: 'work', facts }));
	new Journal({ log: silentLog, hub: { emit() {} }, clock, store }, events).update(incidentsOf(alarms, 'a', String, 0));
	const missed = events.all().filter(({ summary }) => summary.includes('was missed'));
	assert.deepEqual([events.all().length, missed.map(({ code }) => code)], [2, ['deadline-missed']]);
});

test('the journal of release 0.17, which has no incidents in full, keeps its starts', async () => {
	const { store, clock, events } = await open();
	await store.write([writeOf('journal/open', { wallMs: 0, open: [past(0, 0)] })]);
	const journal = new Journal({ log: silentLog, hub: { emit() {} }, clock, store }, events);
	await journal.load();
	assert.deepEqual([journal.earlierStarts(), journal.earlierFaults(() => true)], [[{ id: 'x', sinceWallMs: 0 }], []]);
});

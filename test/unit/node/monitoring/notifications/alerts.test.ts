/** How alarms become incidents, and how those reach a receiver. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeCbor } from '../../../../../src/codec/cbor.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { delaysFor } from '../../../../../src/node/monitoring/alarms/delays.ts';
import { withDerivedAlarms } from '../../../../../src/node/monitoring/alarms/derived.ts';
import { incidentsOf } from '../../../../../src/node/monitoring/alarms/describe.ts';
import { MeshAlarms } from '../../../../../src/node/monitoring/alarms/mesh-alarms.ts';
import { ALERT_RECEIPT_MS, Receipts } from '../../../../../src/node/monitoring/notifications/receipts.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { silentLog } from '../../../../support/silent-log.ts';
import { item } from '../../../../support/views.ts';
import { AlertsFixture } from './fixture.ts';

const unmounted = {
	code: 'storage-unavailable',
	subject: '/mnt/1',
	facts: { reason: 'not mounted', advice: 'Run `mount /mnt/1`.' },
};
const missed = (partition) => ({
	code: 'deadline-missed',
	subject: `work-${partition}`,
	facts: { miner: 'f01000', deadline: 7, partition },
});

test("a deadline's partitions on several nodes are one incident, but equal paths on two nodes are two, with one notification", async () => {
	const fixture = new AlertsFixture();
	fixture.alarms = { a: [missed(0), missed(1)], b: [missed(1)], c: [unmounted], disks: [unmounted] };
	assert.deepEqual((await fixture.run()).sort(), ['firing /mnt/1', 'firing f01000 deadline 7']);
	assert.equal(fixture.shown().length, 3);
});

test("a recovery's alarm names its miner and deadline, and not its job id", () => {
	const facts = { miner: 'f01000', deadline: 3, method: 'DeclareFaultsRecovered' };
	const alarm = { code: 'submission-refused', subject: 'ab'.repeat(32), facts };
	const fixture = new AlertsFixture();
	fixture.alarms.a = [alarm];
	assert.equal(fixture.shown()[0].subject, 'f01000 deadline 3');
});

test('a receiver that was down raises an alarm and then gets what it missed, once', async () => {
	const fixture = new AlertsFixture();
	fixture.answer = () => 'HTTP 503';
	fixture.alarms.disks = [unmounted];
	await fixture.run();
	fixture.alarms.disks = [];
	await fixture.run();
	assert.partialDeepStrictEqual(fixture.shown(), [{ code: 'alert-delivery', detail: 'HTTP 503' }]);
	fixture.answer = () => null;
	assert.deepEqual(await fixture.run(), ['firing /mnt/1', 'resolved /mnt/1']);
	assert.deepEqual(fixture.shown(), []);
});

test('a storm of alarms that overflows a statement sends each incident once', async () => {
	const fixture = new AlertsFixture();
	const facts = { reason: 'x '.repeat(500), advice: 'y '.repeat(500) };
	const storm = (name) =>
		Array.from({ length: 70 }, (_, path) => ({
			code: 'reload-failed',
			subject: `/${name}/${path}`,
			facts: { ...facts, node: `${name}-${path}` },
		}));
	fixture.alarms.a = storm('a');
	await fixture.run(600);
	const sent = fixture.last.flatMap(({ incident, consequences }) => [incident, ...consequences].map(({ id }) => id));
	assert.equal(fixture.sharedIncidents().length, 70, 'the other members get them too');
	assert.equal(sent.length, 70);
	assert.equal(new Set(sent).size, sent.length);
});

test('a lost member or full node is critical only without a substitute', async () => {
	const fixture = new AlertsFixture('webhook', 'critical');
	fixture.down.add('b');
	assert.deepEqual(await fixture.run(), []);
	fixture.down.add('c');
	assert.deepEqual(await fixture.run(), ['firing c']);
	fixture.alarms.a = [{ code: 'chain-lost', subject: 'id-a', facts: {} }];
	assert.deepEqual(await fixture.run(), ['firing a']);
});

test('Alertmanager gets a firing alert repeatedly, and nothing after the resolve', async () => {
	const fixture = new AlertsFixture('alertmanager');
	fixture.alarms.disks = [unmounted];
	await fixture.run();
	assert.ok((await fixture.run(61)).includes('firing /mnt/1'));
	fixture.alarms.disks = [];
	assert.equal((await fixture.run()).at(-1), 'resolved /mnt/1');
});

test('the heartbeat is sent at its interval', async () => {
	const fixture = new AlertsFixture('heartbeat');
	let beats = 0;
	fixture.answer = () => {
		beats++;
		return null;
	};
	await fixture.run(150);
	assert.equal(beats, 3);
});

test("old receipts are dropped, but that of a resolve is kept while a dead sender's receipt still says firing", () => {
	const statements = new Map();
	const [dead, next] = ['a', 'b'].map((author) => {
		const publish = (_type, subject, value) => statements.set(author + subject, { author, subject, value });
		return new Receipts({ publish, list: () => [...statements.values()] }, author, 'r', silentLog);
	});
	const [incident] = incidentsOf([unmounted], 'disks', String, 0);
	const published = () => [...statements.values()].flatMap(({ value }) => value.map(({ status }) => status));
	dead.add({ status: 'firing', incident }, 0);
	next.add({ status: 'resolved', incident }, 1);
	const laterMs = 2 * ALERT_RECEIPT_MS;
	next.read(laterMs);
	assert.deepEqual(new Set(published()), new Set(['firing', 'resolved']));
	for (const receipts of [dead, next]) receipts.read(laterMs);
	assert.deepEqual(published(), []);
});

test('a sender warns once if it cannot share all its receipts', () => {
	const warnings = [];
	const log = { ...silentLog, warn: (_facts, message) => warnings.push(message) };
	const receipts = new Receipts({ publish() {}, list: () => [] }, 'a', 'r', log);
	const [incident] = incidentsOf([unmounted], 'disks', String, 0);
	const fix = 'x'.repeat(limits.extensionBytes * 0.4);
	const counts = ['01', '02', '03', '04'].map((id) => {
		receipts.add({ status: 'firing', incident: { ...incident, id, fix } }, 0);
		return warnings.length;
	});
	assert.deepEqual(counts, [0, 0, 1, 1]);
});

test('each page of a report fits a statement, also while hundreds of members are absent', () => {
	const clock = new ManualClock();
	let pages = [];
	const values = {
		list: () => [],
		publishPages: ({ schema }, _subject, all) => (pages = all.map((one) => schema.encode(one))),
	};
	const mesh = new MeshAlarms({ self: 'a', clock, values });
	const peers = Array.from({ length: 400 }, (_, at) => ({ id: `${at}`.padEnd(52, 'x'), name: `s${at}`, roles: [] }));
	const roster = { peers, miners: [] };
	const alarms = peers.map(({ name }) => ({ ...unmounted, subject: name }));
	for (const ms of [0, 20_000]) {
		clock.advance(ms);
		mesh.update({ alarms, peers, roster, notifies: false, delays: delaysFor(30_000, 20_000) });
	}
	assert.equal(pages[0].absent.length, peers.length);
	for (const page of pages) assert.ok(encodeCbor(page).length <= limits.extensionBytes, 'the page fits');
});

test('control characters in an alarm do not reach a terminal', () => {
	const fixture = new AlertsFixture();
	fixture.alarms.a = [{ ...unmounted, subject: '/mnt/\u001b[2J\nx' }];
	assert.equal(fixture.shown()[0].subject, '/mnt/\\u001b[2J x');
});

test('a partition is at risk until it is posted or reported as missed, if the node can see the chain', () => {
	const codes = (status) =>
		withDerivedAlarms({
			self: 'a',
			items: [item({ work: 'work-0' })],
			alarms: [],
			isShadowed: () => false,
			...status,
		}).map(({ code }) => code);
	assert.deepEqual(codes({}), ['deadline-at-risk']);
	assert.deepEqual(codes({ items: [item({ posted: true })] }), []);
	assert.deepEqual(codes({ alarms: [missed(0)] }), ['deadline-missed']);
	assert.deepEqual(codes({ isChainLost: true, isStoreStalled: true }), ['store-stalled', 'chain-lost']);
});

test('a restarted sender with a long member_down_ms resolves what is fixed, but not a member that is still down', async () => {
	const fixture = new AlertsFixture();
	fixture.alarms.a = [unmounted];
	fixture.down.add('c');
	await fixture.run(60);
	fixture.alarms.a = [];
	fixture.config.memberDownMs = 3_600_000;
	fixture.restart();
	assert.deepEqual(await fixture.run(90), ['resolved /mnt/1']);
});

test('a critical alarm that lasts a few seconds is not sent', async () => {
	const fixture = new AlertsFixture();
	fixture.alarms.disks = [unmounted];
	assert.deepEqual(await fixture.run(8), []);
	fixture.alarms.disks = [];
	assert.deepEqual(await fixture.run(), []);
});

test('a warning that turns critical is sent again, and Alertmanager drops the warning', async () => {
	for (const kind of ['webhook', 'alertmanager']) {
		const fixture = new AlertsFixture(kind);
		const messages = [];
		fixture.answer = (all) => {
			messages.push(...all.map(({ status, incident }) => `${status} ${incident.severity}`));
			return null;
		};
		for (const severities of [['warning'], ['critical'], ['warning'], ['critical'], []]) {
			fixture.alarms.disks = severities.map((severity) => ({ ...unmounted, facts: { ...unmounted.facts, severity } }));
			await fixture.run(300);
		}
		if (kind === 'webhook') assert.deepEqual(messages, ['firing warning', 'firing critical', 'resolved critical']);
		else {
			const changes = messages.filter((line, i) => line !== messages[i - 1]);
			assert.deepEqual(changes, ['firing warning', 'resolved warning', 'firing critical', 'resolved critical']);
		}
	}
});

test("an incident carries the facts of its alarms, added up over a deadline's partitions", () => {
	const fixture = new AlertsFixture();
	fixture.alarms.a = [0, 1].map((partition) => ({
		...missed(partition),
		facts: { ...missed(partition).facts, node: 'id-disks', count: 2, powerBytes: 2 ** 60, epochsLeft: 9 - partition },
	}));
	assert.partialDeepStrictEqual(fixture.shown(), [
		{ miners: ['f01000'], node: 'disks', count: 4, powerBytes: 2 ** 61, epochsLeft: 8 },
	]);
});

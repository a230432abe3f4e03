/** Lost power pages once, and then becomes a known loss with a daily reminder. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { KnownLosses } from '../../../../../src/node/monitoring/notifications/known-losses.ts';
import { notificationText } from '../../../../../src/node/monitoring/notifications/notification.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { AlertsFixture, alarm, atRisk, faulty, lostDisk } from './fixture.ts';

/** In the fixture's seconds, which are epochs. */
const DAY = 2880;

async function hoursLater(fixture: AlertsFixture, hours: number): Promise<string[]> {
	fixture.clock.advance((hours * DAY * 1000) / 24);
	return await fixture.nextMessages(20);
}

test('a loss that nobody acknowledges pages once, is a warning after a day, and pages when it grows', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.alarms.b = [faulty(3)];
	assert.deepEqual(await fixture.nextMessages(), ['critical sectors-faulty']);
	assert.deepEqual(await hoursLater(fixture, 12), []);
	fixture.restart();
	for (const expected of [['warning sectors-faulty'], [], ['warning sectors-faulty']])
		assert.deepEqual(await hoursLater(fixture, 12), expected);
	assert.equal(fixture.shown()[0].severity, 'warning');
	fixture.alarms.b = [faulty(1)];
	assert.deepEqual(await fixture.nextMessages(), []);
	fixture.alarms.b = [faulty(2)];
	assert.deepEqual(await fixture.nextMessages(), ['critical sectors-faulty']);
	fixture.alarms.b = [];
	assert.deepEqual((await fixture.run(45)).sort(), ['resolved all miners', 'resolved f01000']);
});

test('the faults that release 0.8 has recorded as old stay a warning, and further ones do not', () => {
	const stored = [
		[1, 2, 3],
		[1, 2],
	].map((sectors) => ({ subject: '1000', value: Bitfield.of(sectors) }));
	const losses = new KnownLosses({ list: ({ name }) => (name === 'old-faults' ? stored : []) }, new ManualClock());
	losses.sync();
	const rated = [2, 3].map((count) => losses.rate({ ...faulty(count), severity: 'critical', count }).severity);
	assert.deepEqual(rated, ['warning', 'critical']);
});

test('a cause that still threatens other power keeps paging', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.alarms = { disks: [lostDisk()], b: [atRisk(5), faulty(3)] };
	await fixture.nextMessages();
	for (const hours of [4, 24, 4])
		assert.ok((await hoursLater(fixture, hours)).includes('critical storage-unavailable'));
});

test('Alertmanager holds a day-old loss only as a warning', async () => {
	const fixture = await AlertsFixture.settled('alertmanager');
	fixture.alarms.b = [faulty(3)];
	await fixture.nextMessages();
	await hoursLater(fixture, 24);
	assert.match(fixture.last.find(({ status }) => status === 'resolved').incident.detail, /^Not repaired/);
	assert.deepEqual(new Set(await fixture.nextMessages(130)), new Set(['warning sectors-faulty']));
});

test('with min_severity critical, the faulty sectors that remain after a repair do not page again', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.config.minSeverity = 'critical';
	fixture.alarms = { disks: [lostDisk()], b: [faulty(3)] };
	await fixture.nextMessages();
	fixture.alarms.disks = [];
	assert.deepEqual(await fixture.nextMessages(), ['resolved storage-unavailable']);
	for (const hours of [8, 24]) assert.deepEqual(await hoursLater(fixture, hours), []);
	fixture.alarms.b = [faulty(4)];
	assert.deepEqual(await fixture.nextMessages(), ['critical sectors-faulty']);
});

test("one miner's old faulty sectors and another miner's new ones get separate messages", async () => {
	for (const [old, fresh] of [
		['f01000', 'f02000'],
		['f02000', 'f01000'],
	]) {
		const fixture = await AlertsFixture.settled();
		fixture.alarms.b = [
			alarm('sectors-faulty', old, { miner: old, count: 1, recovering: 1, severity: 'warning' }),
			alarm('sectors-faulty', fresh, { miner: fresh, count: 9 }),
		];
		await fixture.nextMessages();
		const titles = fixture.last.map((one) => notificationText(one).split('\n')[0]).sort((a, b) => a.localeCompare(b));
		assert.deepEqual(titles, [`[critical] Sectors are faulty: ${fresh}`, `[warning] Sectors are faulty: ${old}`]);
	}
});

test('a known loss stays out of the page of a later fault', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.alarms.b = [atRisk(3)];
	await fixture.nextMessages();
	fixture.alarms.b = [faulty(3)];
	await fixture.nextMessages();
	await hoursLater(fixture, 24);
	fixture.alarms.b = [faulty(3), atRisk(1, '/mnt/2')];
	assert.deepEqual(await fixture.nextMessages(), ['critical sectors-at-risk']);
	assert.doesNotMatch(notificationText(fixture.last[0]), /faulty/);
	fixture.alarms.b = [faulty(3)];
	assert.deepEqual(await fixture.run(45), ['resolved f01000 /mnt/2']);
	fixture.alarms.b = [faulty(4)];
	assert.deepEqual(await fixture.nextMessages(), ['critical sectors-faulty']);
});

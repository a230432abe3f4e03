/** What an ack or a mute holds back, and when it stops doing so. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../../../../src/domain/limits.ts';
import { groupsOf } from '../../../../../src/node/monitoring/alarms/group.ts';
import { notificationText } from '../../../../../src/node/monitoring/notifications/notification.ts';
import { AlertsFixture, alarm, atRisk, faulty, lostDisk } from './fixture.ts';

const terms = (seconds) => ({ forMs: seconds * 1000, reason: '', by: 'c' });
const ack = (fixture, seconds) =>
	fixture.alerts.silences.ack(groupsOf(fixture.shown())[0], fixture.shown(), terms(seconds));

test('what is still open is notified when a mute expires or is undone', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.alerts.silences.mute({}, terms(50));
	const byCode = fixture.alerts.silences.mute({ code: 'spool-unusable' }, terms(3600));
	fixture.alarms = { c: [alarm('spool-unusable', '/spool')], disks: [lostDisk()] };
	assert.deepEqual(await fixture.nextMessages(), []);
	assert.deepEqual(await fixture.nextMessages(), ['critical storage-unavailable']);
	fixture.alerts.silences.end(byCode);
	assert.deepEqual(await fixture.nextMessages(), ['critical spool-unusable']);
});

test('power that is lost to a muted fault pages at once, and not again after the repair', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.alerts.silences.mute({ code: 'storage-unavailable' }, terms(3600));
	fixture.alarms = { disks: [lostDisk()], b: [faulty(3)] };
	assert.deepEqual(await fixture.nextMessages(), ['critical sectors-faulty']);
	fixture.alarms.disks = [];
	assert.deepEqual(await fixture.nextMessages(), []);
});

test('an acknowledged fault pages again when the ack expires, or when one more sector is at risk', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.alarms = { disks: [lostDisk()], b: [atRisk(300)] };
	await fixture.nextMessages();
	ack(fixture, 50);
	assert.deepEqual(await fixture.nextMessages(), []);
	assert.deepEqual(await fixture.nextMessages(), ['critical storage-unavailable']);
	ack(fixture, 3600);
	await fixture.nextMessages();
	fixture.alarms.b = [atRisk(301)];
	assert.deepEqual(await fixture.nextMessages(), ['critical storage-unavailable']);
	assert.deepEqual(fixture.alerts.report().silences, []);
});

test('an ack ends once its incident has stayed away', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.alarms.disks = [lostDisk()];
	await fixture.nextMessages();
	ack(fixture, 3600);
	await fixture.nextMessages();
	fixture.alarms = {};
	assert.deepEqual(await fixture.nextMessages(70), ['resolved storage-unavailable']);
	fixture.alarms.disks = [lostDisk()];
	assert.deepEqual(await fixture.nextMessages(), ['critical storage-unavailable']);
	assert.deepEqual(fixture.alerts.report().silences, []);
});

const SILENCES = {
	ack: (fixture) => ack(fixture, 3600),
	mute: (fixture) => fixture.alerts.silences.mute({ node: 'disks' }, terms(3600)),
};

for (const [kind, silence] of Object.entries(SILENCES)) {
	test(`the ${kind} of a lost disk covers its sectors as they become faulty, and no others`, async () => {
		const fixture = await AlertsFixture.settled();
		fixture.alarms = { disks: [lostDisk()], b: [atRisk(90)] };
		await fixture.nextMessages();
		silence(fixture);
		for (const count of [10, 20]) {
			await fixture.run(2);
			fixture.alarms.b = [atRisk(90 - count), faulty(count)];
			assert.deepEqual(await fixture.nextMessages(), []);
		}
		fixture.alarms.b = [atRisk(70), faulty(21)];
		await fixture.nextMessages();
		assert.match(notificationText(fixture.last[0]), /^\[critical.*Sectors are faulty/s);
	});

	test(`the ${kind} of faulty sectors no longer covers those that have recovered`, async () => {
		const fixture = await AlertsFixture.settled();
		fixture.alarms.b = [faulty(40)];
		await fixture.nextMessages();
		silence(fixture);
		await fixture.run(2);
		fixture.alarms.b = [faulty(2)];
		assert.deepEqual(await fixture.nextMessages(), []);
		fixture.restart();
		await fixture.run(20);
		fixture.alarms.b = [faulty(30)];
		assert.deepEqual(await fixture.nextMessages(), ['critical sectors-faulty']);
	});

	test(`a warning that turns critical pages despite its ${kind}`, async () => {
		const fixture = await AlertsFixture.settled();
		fixture.alarms.disks = [alarm('storage-unavailable', '/mnt/1', { node: 'disks', severity: 'warning' })];
		await fixture.nextMessages();
		silence(fixture);
		await fixture.nextMessages();
		fixture.alarms.disks = [lostDisk()];
		assert.deepEqual(await fixture.nextMessages(), ['critical storage-unavailable']);
	});
}

test('an ack ends the alert in Alertmanager, and undoing it fires the alert again', async () => {
	const fixture = await AlertsFixture.settled('alertmanager');
	fixture.alarms.disks = [lostDisk()];
	await fixture.nextMessages();
	const silence = ack(fixture, 3600);
	assert.equal((await fixture.nextMessages(10)).at(-1), 'resolved storage-unavailable');
	assert.deepEqual(await fixture.nextMessages(130), []);
	fixture.alerts.silences.end(silence);
	assert.deepEqual(new Set(await fixture.nextMessages()), new Set(['critical storage-unavailable']));
});

test('one mute too many is refused, and ended ones make room', async () => {
	const fixture = await AlertsFixture.settled();
	const mute = (index) => fixture.alerts.silences.mute({ code: `code-${index}` }, terms(60));
	const all = Array.from({ length: limits.silences }, (_, index) => mute(index));
	assert.throws(() => mute('more'), { code: 'alerts-too-many' });
	fixture.alerts.silences.end(all[0]);
	mute('more');
	assert.equal(fixture.alerts.silences.list().length, limits.silences);
});

test('mutes that grow beyond one statement stay in force', async () => {
	const fixture = await AlertsFixture.settled();
	const { silences } = fixture.alerts;
	const counts = { atRisk: 100, faulty: 10, total: 110 };
	const harm = Object.fromEntries(Array.from({ length: 80 }, (_, index) => [`f0${1000 + index}`, counts]));
	const rack = Array.from({ length: 20 }, (_, index) => silences.mute({ node: `storage-${index}` }, terms(60)));
	for (const mute of rack) silences.adopt({ ...mute, covered: { severity: 'critical', harm, joined: [] } });
	silences.sync();
	assert.equal(silences.list().length, rack.length);
});

test('a fault that returns after its resolve pages again, even if its ack still runs and the node has restarted', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.alarms.disks = [lostDisk()];
	await fixture.nextMessages();
	ack(fixture, 3600);
	fixture.alarms.disks = [];
	assert.deepEqual(await fixture.nextMessages(20), ['resolved storage-unavailable']);
	fixture.restart();
	fixture.alarms.disks = [lostDisk()];
	assert.deepEqual(await fixture.nextMessages(), ['critical storage-unavailable']);
});

test('a muted outage that grows still pages after a restart has made it look new', async () => {
	const fixture = await AlertsFixture.settled();
	SILENCES.mute(fixture);
	fixture.down.add('disks');
	assert.deepEqual(await fixture.nextMessages(60), []);
	fixture.restart();
	await fixture.run(14);
	fixture.alarms.b = [atRisk(1000)];
	assert.deepEqual(await fixture.nextMessages(), ['critical member-down']);
});

test('if two miners miss blocks, and one recovers and then stops again, it pages again with or without an ack', async () => {
	const missing = (miner, outage) => alarm('blocks-missing', miner, { miner, outage });
	for (const isAcked of [false, true]) {
		for (const [large, small] of [
			['f01000', 'f01001'],
			['f01001', 'f01000'],
		]) {
			const fixture = await AlertsFixture.settled();
			fixture.alarms.a = [missing(large, 1), missing(small, 1)];
			await fixture.nextMessages();
			if (isAcked) ack(fixture, 3600);
			fixture.alarms.a = [missing(small, 1)];
			assert.deepEqual(await fixture.nextMessages(120), []);
			fixture.alarms.a = [missing(large, 2), missing(small, 1)];
			assert.deepEqual(await fixture.nextMessages(), ['critical blocks-missing']);
		}
	}
});

/** Acknowledges the alarms, and restarts with only the fields that release 0.7 stored. */
async function upgradedAfterAck(alarms) {
	const fixture = await AlertsFixture.settled();
	fixture.alarms = alarms;
	await fixture.nextMessages();
	ack(fixture, 3600);
	await fixture.nextMessages();
	for (const { value } of fixture.statements.values())
		for (const entry of [value].flat())
			for (const key of ['harm', 'joined', 'sentWallMs', 'covered', 'forMs']) delete entry[key];
	fixture.restart();
	return fixture;
}

test('after an upgrade from release 0.7, an acknowledged fault pages again only when it grows', async () => {
	const fixture = await upgradedAfterAck({ disks: [lostDisk()], b: [atRisk(40)] });
	assert.deepEqual(await fixture.nextMessages(), []);
	fixture.alarms.b = [atRisk(41)];
	assert.deepEqual(await fixture.nextMessages(), ['critical storage-unavailable']);
});

test('an ack of release 0.7 covers the faulty sectors of its disk, and no further one', async () => {
	const fixture = await upgradedAfterAck({ disks: [lostDisk()], b: [faulty(40)] });
	assert.deepEqual(await fixture.nextMessages(), []);
	assert.deepEqual(
		fixture.shown().map(({ silenced }) => silenced?.kind),
		['ack', 'ack'],
	);
	fixture.alarms.b = [faulty(41)];
	assert.deepEqual(await fixture.nextMessages(), ['critical sectors-faulty']);
});

const faultyIn = (miner) => alarm('sectors-faulty', miner, { miner, count: 40 });
const noBlocksIn = (miner) => alarm('blocks-missing', miner, { miner, outage: 1 });

// Member `a` restarts, and so loses the start times of its own incidents.
for (const [member, alarmOf] of Object.entries({ a: faultyIn, b: noBlocksIn })) {
	const [one, other, third] = ['f01000', 'f01001', 'f01002'].map(alarmOf);
	test(`an ack of release 0.7 covers ${one.code} for both miners of its group, and for no third`, async () => {
		for (const rest of [one, other]) {
			const fixture = await upgradedAfterAck({ [member]: [one, other] });
			assert.doesNotMatch(String(await fixture.nextMessages()), /critical/);
			fixture.alarms[member] = [rest];
			assert.doesNotMatch(String(await fixture.nextMessages(120)), /critical/);
			assert.equal(fixture.shown()[0].silenced?.kind, 'ack');
			fixture.alarms[member] = [rest, third];
			assert.deepEqual(await fixture.nextMessages(), [`critical ${one.code}`]);
		}
	});
}

const NEW_AT_UPGRADE = {
	'more faulty sectors': [
		[lostDisk(), faulty(40)],
		[lostDisk(), faulty(41)],
	],
	"another miner's faulty sectors": [[faultyIn('f01000')], [faultyIn('f01000'), faultyIn('f01001')]],
	"another miner's blocks": [[noBlocksIn('f01000')], [noBlocksIn('f01000'), noBlocksIn('f01001')]],
	'another disk': [
		[lostDisk(), atRisk(40)],
		[lostDisk(), atRisk(40), atRisk(900, '/mnt/2'), lostDisk('/mnt/2')],
	],
};

for (const [what, [before, after]] of Object.entries(NEW_AT_UPGRADE)) {
	test(`an ack of release 0.7 does not hide what is new at the upgrade: ${what}`, async () => {
		const fixture = await upgradedAfterAck({ a: before });
		fixture.alarms.a = after;
		assert.deepEqual(await fixture.nextMessages(), [`critical ${after.at(-1).code}`]);
	});
}

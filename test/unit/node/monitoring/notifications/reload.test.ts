import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AlertsFixture } from './fixture.ts';

const lost = (subject) => ({
	code: 'storage-unavailable',
	subject,
	facts: { reason: 'not mounted', advice: 'Mount.', severity: 'warning' },
});

async function notified() {
	const fixture = await AlertsFixture.settled();
	fixture.alarms.disks = [lost('/mnt/1')];
	assert.deepEqual(await fixture.told(), ['warning storage-unavailable']);
	return fixture;
}

for (const [what, id] of [
	['the same receiver', 'r'],
	['a new secret in the URL', 'rotated'],
]) {
	test(`a reload with ${what} repeats nothing, and the incident is resolved once`, async () => {
		const fixture = await notified();
		fixture.reload(id);
		assert.deepEqual(await fixture.told(), []);
		fixture.alarms.disks = [];
		assert.deepEqual(await fixture.told(), ['resolved storage-unavailable']);
		assert.equal(fixture.last[0].receiver, id);
	});
}

test('a notification that the revoked URL refused reaches the new one, although its incident has ended', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.answer = (_notifications, id) => (id === 'r' ? 'the receiver answered HTTP 403' : null);
	for (const alarms of [[lost('/mnt/1')], []]) {
		fixture.alarms.disks = alarms;
		assert.deepEqual(await fixture.told(), []);
	}
	fixture.reload('rotated');
	const told = (await fixture.told(90)).filter((line) => line.endsWith('storage-unavailable'));
	assert.deepEqual(told, ['warning storage-unavailable', 'resolved storage-unavailable']);
});

test('an added receiver gets the open incident once, and the other one hears nothing', async () => {
	const fixture = await notified();
	fixture.reload('r', 'pager');
	assert.deepEqual([await fixture.told(), fixture.last[0].receiver], [['warning storage-unavailable'], 'pager']);
});

test('a raised min_severity resolves no warning that lasts, and a lowered one sends the open warnings', async () => {
	const fixture = await notified();
	fixture.config = { ...fixture.config, minSeverity: 'critical' };
	fixture.reload('r');
	assert.deepEqual(await fixture.told(), []);
	fixture.alarms.disks = [];
	assert.deepEqual(await fixture.told(), ['resolved storage-unavailable']);
	fixture.alarms.disks = [lost('/mnt/2')];
	assert.deepEqual(await fixture.told(), []);
	fixture.config = { ...fixture.config, minSeverity: 'warning' };
	fixture.reload('r');
	assert.deepEqual(await fixture.run(), ['firing /mnt/2']);
});

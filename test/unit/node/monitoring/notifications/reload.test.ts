/** What is sent when a reload changes the receivers or `min_severity`. */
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
	assert.deepEqual(await fixture.nextMessages(), ['warning storage-unavailable']);
	return fixture;
}

for (const [what, id] of [
	['the same receiver', 'r'],
	['a new secret in the URL', 'rotated'],
]) {
	test(`a reload with ${what} repeats nothing, and the incident is resolved once`, async () => {
		const fixture = await notified();
		fixture.reload(id);
		assert.deepEqual(await fixture.nextMessages(), []);
		fixture.alarms.disks = [];
		assert.deepEqual(await fixture.nextMessages(), ['resolved storage-unavailable']);
		assert.equal(fixture.last[0].receiver, id);
	});
}

test('a notification that the revoked URL refused reaches the new one, although its incident has ended', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.answer = (_notifications, id) => (id === 'r' ? 'the receiver answered HTTP 403' : null);
	for (const alarms of [[lost('/mnt/1')], []]) {
		fixture.alarms.disks = alarms;
		assert.deepEqual(await fixture.nextMessages(), []);
	}
	fixture.reload('rotated');
	const messages = (await fixture.nextMessages(90)).filter((line) => line.endsWith('storage-unavailable'));
	assert.deepEqual(messages, ['warning storage-unavailable', 'resolved storage-unavailable']);
});

test('an added receiver gets the open incident once, and the existing receiver gets nothing', async () => {
	const fixture = await notified();
	fixture.reload('r', 'pager');
	assert.deepEqual(await fixture.nextMessages(), ['warning storage-unavailable']);
	assert.equal(fixture.last[0].receiver, 'pager');
});

test('raising min_severity does not resolve an open warning, and lowering it sends the open warnings', async () => {
	const fixture = await notified();
	fixture.config = { ...fixture.config, minSeverity: 'critical' };
	fixture.reload('r');
	assert.deepEqual(await fixture.nextMessages(), []);
	fixture.alarms.disks = [];
	assert.deepEqual(await fixture.nextMessages(), ['resolved storage-unavailable']);
	fixture.alarms.disks = [lost('/mnt/2')];
	assert.deepEqual(await fixture.nextMessages(), []);
	fixture.config = { ...fixture.config, minSeverity: 'warning' };
	fixture.reload('r');
	assert.deepEqual(await fixture.run(), ['firing /mnt/2']);
});

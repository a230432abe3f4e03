import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseConfig } from '../../../../../src/node/base/config/config.ts';
import { incidentsOf } from '../../../../../src/node/monitoring/alarms/describe.ts';
import { httpReceiver, httpReceivers } from '../../../../../src/node/monitoring/notifications/receivers.ts';
import { alertReceiver } from '../../../../support/fakes/alert-receiver.ts';
import { systemClock } from '../../../../support/system-clock.ts';
import { host } from '../../../../support/system-host.ts';

const options = {
	network: 'testing',
	...host,
	clock: { ...systemClock, wallMs: () => 5000 },
	signal: new AbortController().signal,
};
const alarm = {
	code: 'storage-slow',
	subject: '/mnt/1',
	facts: { severity: 'critical', reason: 'not mounted', advice: 'Run `mount -a`.' },
};
const [incident] = incidentsOf([alarm], 'disks', String, 1000);
const events = ['firing', 'resolved'].map((status) => ({ status, incident }));

test('a webhook gets one event per request, with the credentials of its URL as basic authentication', async (t) => {
	const { url, requests } = await alertReceiver(t);
	assert.equal(await httpReceiver('webhook', url.replace('//', '//me:p%40ss@'), options).send(events), null);
	const text = '[critical] A storage path is slow: /mnt/1 on disks\nFix: Run `mount -a`.\nDetails: not mounted';
	assert.partialDeepStrictEqual(requests, [
		{
			headers: { authorization: `Basic ${btoa('me:p@ss')}` },
			body: { status: 'firing', id: incident.id, endsAt: null, text },
		},
		{ body: { status: 'resolved', id: incident.id, endsAt: '1970-01-01T00:00:05.000Z' } },
	]);
});

test('any form of an Alertmanager URL reaches API v2, and a resolve ends the alert with the same labels', async (t) => {
	const { url, requests } = await alertReceiver(t);
	for (const path of ['', '/', '/api/v2/alerts']) await httpReceiver('alertmanager', url + path, options).send(events);
	assert.deepEqual(
		requests.map(({ url }) => url),
		Array(3).fill('/api/v2/alerts'),
	);
	const [firing, resolved] = requests[0].body;
	assert.equal(firing.labels.instance, 'disks');
	assert.deepEqual(resolved.labels, firing.labels);
	assert.deepEqual([Date.parse(firing.endsAt) > 5000, Date.parse(resolved.endsAt)], [true, 5000]);
});

test('an error or a redirect is a failure, and no message shows the secret part of a URL', async (t) => {
	const { url } = await alertReceiver(t);
	for (const status of [302, 500]) {
		const receiver = httpReceiver('webhook', `${url}/status/${status}/hunter2`, options);
		assert.equal(await receiver.send(events), `the receiver answered HTTP ${status}`);
		assert.doesNotMatch(receiver.label, /hunter2/);
	}
	assert.throws(
		() => parseConfig('[alerts]\nwebhook = "hooks.example.net/hunter2"', 'config.toml'),
		({ message }) => /alerts\.webhook.*expected a URL/.test(message) && !message.includes('hunter2'),
	);
});

test('two webhooks on one host have different labels', () => {
	const receivers = httpReceivers('webhook', ['https://hooks.example/a', 'https://hooks.example/b'], options);
	assert.deepEqual(
		receivers.map(({ label }) => label),
		['webhook hooks.example #1', 'webhook hooks.example #2'],
	);
});

/** Delivery to chat services with rate limits. Each fake enforces its service's documented rule, and posts nowhere. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { httpReceiver } from '../../../../../src/node/monitoring/notifications/receivers.ts';
import { AlertsFixture, alarm, atRisk, lostDisk } from './fixture.ts';

const MINUTE = 60_000;
const MINERS = Array.from({ length: 40 }, (_, index) => `f0${1000 + index}`);
const MISSES = MINERS.flatMap((miner) =>
	[7, 8].map((deadline) => alarm('deadline-missed', `${miner}-${deadline}`, { miner, deadline, partition: 0 })),
);

/** `refuse` returns a response, or nothing to accept the message. Returns the fixture and the accepted messages. */
async function notifying(url, refuse) {
	const fixture = new AlertsFixture();
	const { clock } = fixture;
	const accepted = [];
	const fetch = async (_url, { body }) => {
		const refusal = refuse(clock.now(), body);
		if (refusal === undefined) accepted.push(body);
		return refusal ?? Response.json({ errcode: 0, ok: true });
	};
	const options = { network: 'testing', clock, http: { fetch }, signal: new AbortController().signal };
	fixture.alerts.configure(fixture.config, [httpReceiver('webhook', url, options)]);
	await fixture.run(60);
	return { fixture, accepted };
}

/** The robot takes 20 messages a minute, and then none for 10 minutes. It drops a message that lacks its keyword. */
function dingTalk() {
	let times = [];
	let blockedUntil = 0;
	return notifying('https://oapi.dingtalk.com/robot/send?access_token=secret', (now, body) => {
		times = [...times.filter((ms) => ms > now - MINUTE), now];
		if (times.length > 20) blockedUntil = now + 10 * MINUTE;
		if (now < blockedUntil) return Response.json({ errcode: 410_100 });
		return body.includes('poster-node') ? undefined : Response.json({ errcode: 310_000 });
	});
}

test('80 misses of 40 miners are one message, and a disk that is lost meanwhile follows within a minute', async () => {
	const { fixture, accepted } = await dingTalk();
	fixture.alarms = { a: MISSES };
	await fixture.run(5);
	fixture.alarms = { a: [...MISSES, atRisk(300)], disks: [lostDisk()] };
	await fixture.run(60);
	assert.equal(accepted.filter((body) => body.includes('/mnt/1')).length, 1);
	await fixture.run(600);
	assert.equal(accepted.length, 2);
	assert.match(accepted.join(), /80 deadlines/);
});

test('a backlog is sent within the rate limit, and a new page overtakes the warnings in it', async () => {
	const { fixture, accepted } = await dingTalk();
	fixture.clock.advance(10 * (MINERS.length + 1) * MINUTE);
	const warnings = MINERS.map((miner, index) =>
		alarm('low-balance', miner, { miner, reason: 'It is low.', ageMs: 10 * (index + 1) * MINUTE }),
	);
	fixture.alarms = { a: warnings };
	while (accepted.length === 0) await fixture.run(1);
	fixture.alarms = { a: [...warnings, atRisk(300)], disks: [lostDisk()] };
	await fixture.run(60);
	const position = accepted.findIndex((body) => body.includes('/mnt/1'));
	assert.ok(position > 0 && position < 20, `${position}`);
	await fixture.run(180);
	assert.equal(accepted.length, MINERS.length + 1);
});

const PAUSES = {
	'a header in seconds': ['https://hooks.slack.com/services/x', () => [{}, { 'retry-after': '120' }]],
	'a header with a date': [
		'https://pager.invalid/hook',
		(wallMs) => [{}, { 'retry-after': new Date(wallMs + 121_000).toUTCString() }],
	],
	"Telegram's body": [
		'https://api.telegram.org/botx/sendMessage?chat_id=1',
		() => [{ ok: false, parameters: { retry_after: 120 } }],
	],
};

for (const [form, [url, refusalAt]] of Object.entries(PAUSES)) {
	test(`no request comes before the time that ${form} asks for`, async () => {
		const times = [];
		const { fixture, accepted } = await notifying(url, (now) => {
			times.push(now);
			if (times.length > 1) return undefined;
			const [body, headers] = refusalAt(fixture.clock.wallMs());
			return Response.json(body, { status: 429, headers });
		});
		fixture.alarms = { a: [atRisk(300)], disks: [lostDisk()] };
		await fixture.run(200);
		assert.equal(accepted.length, 1);
		assert.equal(times.length, 2);
		assert.ok(times[1] - times[0] >= 120_000, times.join());
	});
}

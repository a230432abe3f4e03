import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incidentsOf } from '../../../../../src/node/monitoring/alarms/describe.ts';
import { httpReceiver } from '../../../../../src/node/monitoring/notifications/receivers.ts';
import { safeText } from '../../../../../src/text/safe-text.ts';
import { alertReceiver } from '../../../../support/fakes/alert-receiver.ts';
import { jsonServer } from '../../../../support/fakes/json-server.ts';
import { systemClock } from '../../../../support/system-clock.ts';
import { host } from '../../../../support/system-host.ts';

const options = {
	network: 'testing',
	...host,
	clock: { ...systemClock, wallMs: () => 5000 },
	signal: new AbortController().signal,
};
const PATHS = {
	pagerDuty: '/v2/enqueue#routing_key=R0UTINGKEY',
	telegram: '/bot123456:AB-c_d/sendMessage?chat_id=-1001',
	slack: '/services/T000/B000/XXXX',
	discord: '/api/webhooks/1234/to-ken',
	feishu: '/open-apis/bot/v2/hook/aaaa-bbbb',
	dingTalk: '/robot/send?access_token=abc',
	weCom: '/cgi-bin/webhook/send?key=abc',
};

function firing(subject = '/mnt/1', reason = 'not mounted') {
	const alarm = { code: 'storage-slow', subject, facts: { severity: 'critical', reason, advice: 'Run `mount -a`.' } };
	return { status: 'firing', incident: incidentsOf([alarm], 'disks', String, 1000)[0] };
}

async function sent(t, path, ...notifications) {
	const { url, requests } = await alertReceiver(t);
	assert.equal(await httpReceiver('webhook', url + path, options).send(notifications), null);
	return requests;
}

const textOf = ({ body }) => body.text?.content ?? body.text ?? body.content.text ?? body.content;

test('each chat service gets its own format, with a word for its keyword filter', async (t) => {
	const text =
		'poster-node [critical] A storage path is slow: /mnt/1 on disks\nFix: Run `mount -a`.\nDetails: not mounted';
	for (const [service, body, query = ''] of [
		['telegram', { chat_id: '-1001', text }],
		['slack', { text, mrkdwn: false }],
		['discord', { content: `\`\`\`\n${text}\n\`\`\``, allowed_mentions: { parse: [] } }, '?wait=true'],
		['feishu', { msg_type: 'text', content: { text } }],
		['dingTalk', { msgtype: 'text', text: { content: text } }],
		['weCom', { msgtype: 'text', text: { content: text } }],
	]) {
		const [request] = await sent(t, PATHS[service], firing());
		assert.deepEqual([request.url, request.body], [PATHS[service] + query, body], service);
	}
});

test('a plain webhook stays below 100 KB, and counts the consequences that it does not list', async (t) => {
	const consequences = Array.from({ length: 500 }, (_, i) => firing(`/mnt/${i}`, 'x '.repeat(200)).incident);
	const [{ body }] = await sent(t, '/hook', { ...firing(), consequences });
	assert.ok(JSON.stringify(body).length < 100_000 && body.consequences.length > 100);
	assert.equal(body.consequences.length + body.unlisted, 500);
	assert.match(body.text, /and 499 more/);
});

test('PagerDuty pages again when a warning turns critical, and a resolve ends both alerts', async (t) => {
	const critical = firing();
	const warning = { ...critical, incident: { ...critical.incident, severity: 'warning' } };
	const requests = await sent(t, PATHS.pagerDuty, warning, critical, { ...critical, status: 'resolved' });
	const keys = (action) =>
		requests.filter(({ body }) => body.event_action === action).map(({ body }) => body.dedup_key);
	assert.equal(new Set(keys('trigger')).size, 2);
	assert.deepEqual(new Set(keys('resolve')), new Set(keys('trigger')));
	const payload = { summary: 'A storage path is slow: /mnt/1 on disks', source: 'disks', severity: 'critical' };
	assert.partialDeepStrictEqual(requests[1], { url: '/v2/enqueue', body: { routing_key: 'R0UTINGKEY', payload } });
});

test('PagerDuty pages again for a repeated miss, also through a URL with a trailing slash', async (t) => {
	const requests = await sent(t, PATHS.pagerDuty.replace('#', '/#'), { ...firing(), isRepeat: true });
	assert.deepEqual(
		requests.map(({ body }) => body.event_action),
		['resolve', 'trigger'],
	);
});

test('a secret signs the request, and is neither sent nor shown', async (t) => {
	// The signatures were computed with Python's hmac module.
	const [feishu] = await sent(t, `${PATHS.feishu}#secret=SEC+secret`, firing());
	assert.partialDeepStrictEqual(feishu.body, { timestamp: '5', sign: '9ECFLcbl5IxqtAqOe/8C3tTK1MhntFKhF66uy9fa2lI=' });
	const [dingTalk] = await sent(t, `${PATHS.dingTalk}#secret=SEC+secret`, firing());
	assert.deepEqual(Object.fromEntries(new URLSearchParams(dingTalk.url.split('?')[1])), {
		access_token: 'abc',
		timestamp: '5000',
		sign: 'UP/k4FmNzyPpUJD47xnnazEwbo3jifkjxFFBl0EVTis=',
	});
	assert.doesNotMatch(JSON.stringify([feishu, dingTalk]) + safeText('it is SEC+secret'), /SEC.secret/);
});

test('a path cannot mention anyone or leave its code block', async (t) => {
	const marked = firing('/mnt/<!channel><at user_id="all"></at><@all>&````');
	const text = async (service) => textOf((await sent(t, PATHS[service], marked))[0]);
	assert.match(await text('slack'), /&lt;!channel&gt;.*&amp;/);
	for (const service of ['slack', 'feishu', 'weCom']) assert.doesNotMatch(await text(service), /<\S/, service);
	assert.equal((await text('discord')).split('``').length, 3);
});

test("a long message fits the service's limit and keeps its fix", async (t) => {
	const { incident } = firing('/盘'.repeat(200), '盘'.repeat(500));
	const long = { status: 'firing', incident, consequences: Array(5).fill(incident) };
	for (const [service, most] of Object.entries({ discord: 2_000, weCom: 2_048, telegram: 4_096 })) {
		const text = textOf((await sent(t, PATHS[service], long))[0]);
		assert.ok(Buffer.byteLength(text) <= most && text.isWellFormed(), service);
		assert.match(text, /\nFix: Run `mount -a`\..*…\n.* prints the rest/s);
	}
});

test('a URL without a required setting fails with the fix', async (t) => {
	const { url, requests } = await alertReceiver(t);
	const failure = (path) => httpReceiver('webhook', url + path, options).send([firing()]);
	assert.equal(await failure('/v2/enqueue'), 'its URL must end with #routing_key=KEY');
	assert.equal(await failure('/bot1:a/sendMessage'), 'its URL must end with ?chat_id=ID');
	assert.deepEqual(requests, []);
});

test('a refusal in the body of an HTTP 200 is a failure, and its text is not shown', async (t) => {
	let text = '';
	const server = await jsonServer(() => ({ status: 200, text }));
	t.after(server.close);
	const refused = 'the receiver refused the notification';
	for (const [body, failure] of [
		['{"code":19002,"msg":"bad token hunter2"}', `${refused} with code 19002`],
		['{"errcode":40008}', `${refused} with code 40008`],
		['{"errcode":"40008"}', `${refused} with code 40008`],
		['{"errcode":-1}', `${refused} with code -1`],
		['{"ok":false}', refused],
		...['{"errcode":0}', '{"code":0}', '{"code":200}', '{"code":"sent"}', '{"ok":true}', 'ok', '', 'null', '[1]'].map(
			(accepted) => [accepted, null],
		),
	]) {
		text = body;
		assert.equal(await httpReceiver('webhook', server.url, options).send([firing()]), failure, body);
	}
});

test('a plain webhook gets the released fields, and no new field of an incident or a verdict', async (t) => {
	const incident = { ...firing().incident, fleetFix: 'Fix all.', internal: 1 };
	const verdict = { miner: 'f01000', state: 'safe', reason: '', causes: [], warnings: [] };
	const [{ body }] = await sent(t, '/', {
		status: 'firing',
		incident,
		consequences: [incident],
		verdicts: [{ ...verdict, internal: 1 }],
	});
	assert.doesNotMatch(JSON.stringify(body), /internal/);
	assert.deepEqual([body.fleetFix, body.verdicts], ['Fix all.', [verdict]]);
});

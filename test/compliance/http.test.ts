/** The contract of the `Http` port, on sockets and in memory. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Hono } from 'hono';
import { type Http, ResponseTooLarge, ResponseTooLate } from '../../src/ports/http.ts';
import { Web } from '../sim/whole/fakes/web.ts';
import { systemClock } from '../support/system-clock.ts';
import { host } from '../support/system-host.ts';

const never = new AbortController().signal;
const SUBJECTS: Record<string, () => Http> = {
	sockets: () => host.http,
	memory: () => new Web().httpOf({ host: 'a', clock: { ...systemClock, ended: new AbortController().signal } }),
};

for (const [name, open] of Object.entries(SUBJECTS)) {
	const rule = (what: string, check): void => {
		test(`${name}: ${what}`, async (t) => {
			const http = open();
			const waiting = Promise.withResolvers<AbortSignal>();
			const app = new Hono()
				.post('/echo', async ({ req, json }) => json([req.header('x-name'), await req.json()], 201))
				.all('/hang', async ({ req, body }) => {
					waiting.resolve(req.raw.signal);
					await once(req.raw.signal, 'abort');
					return body(null);
				});
			const listener = await http.listen(app, 'test.address', '127.0.0.1:0');
			t.after(() => listener.close());
			const address = `127.0.0.1:${listener.port}`;
			const post = (path: string, changes = {}, signal = never) =>
				http.post(
					{ url: `http://${address}${path}`, headers: { 'x-name': 'a' }, json: [1], maxBytes: 99, ...changes },
					signal,
				);
			await check({ http, app, listener, address, post, waiting: waiting.promise });
		});
	};

	rule('a request gets the status, type and body of its response', async ({ http, address, post }) => {
		const { status, type, body } = await post('/echo');
		assert.deepEqual([status, type, body.toString()], [201, 'application/json', '["a",[1]]']);
		const response = await http.fetch(new URL(`http://${address}/echo`), { method: 'POST', body: '2' });
		assert.deepEqual([response.status, await response.json()], [201, [null, 2]]);
	});

	rule('a response that is too large or too late is refused', async ({ post }) => {
		await assert.rejects(post('/echo', { maxBytes: 3 }), ResponseTooLarge);
		await assert.rejects(post('/hang', { timeoutMs: 20 }), ResponseTooLate);
	});

	rule('the handler learns that its client has left', async ({ post, waiting }) => {
		const leaving = new AbortController();
		const sent = post('/hang', {}, leaving.signal);
		const left = once(await waiting, 'abort');
		leaving.abort();
		await Promise.all([assert.rejects(sent), left]);
	});

	rule(
		'a listener that closes drops its requests and refuses new ones',
		async ({ http, address, listener, post, waiting }) => {
			const dropped = assert.rejects(http.fetch(new URL(`http://${address}/hang`), {}), TypeError);
			await waiting;
			await Promise.all([listener.close(), dropped]);
			await assert.rejects(post('/echo'), { code: 'ECONNREFUSED' });
			const [error] = await once(http.openSocket(`ws://${address}/`, {}), 'error');
			assert.equal(error.code, 'ECONNREFUSED');
		},
	);

	rule('an address has one listener', async ({ http, app, address }) => {
		await assert.rejects(http.listen(app, 'test.address', address), { code: 'port-in-use' });
	});

	rule('a server without WebSockets refuses one with its status', async ({ http, address }) => {
		const socket = http.openSocket(`ws://${address}/`, {}).on('error', () => undefined);
		const [, { statusCode }] = await once(socket, 'unexpected-response');
		socket.terminate();
		assert.equal(statusCode, 404);
	});
}

import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { rm } from 'node:fs/promises';
import type { RequestListener } from 'node:http';
import { type TestContext, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { connectControl, findControl } from '../../../../src/cli/client/control-client.ts';
import { compute } from '../../../../src/cli/commands/compute.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { homePaths } from '../../../../src/node/base/home/home.ts';
import { lockHome } from '../../../../src/node/base/home/lock.ts';
import { controlHome } from '../control-home.ts';

const others: Readonly<Record<string, RequestListener>> = {
	'a web page': (_, response) => response.end('<html></html>'),
	'a page that is not there': (_, response) => response.writeHead(404).end('not found'),
	'an error of another program': (_, response) => response.writeHead(401).end('{"message":"who are you"}'),
	'JSON of another program': (_, response) => response.end('{"pid":"12"}'),
	'another node': (_, response) => response.end('{"pid":4712}'),
	'the node of another home': (_, response) =>
		response.writeHead(401).end('{"error":{"code":"control-token","message":"the token is wrong","advice":null}}'),
	'half an answer': (_, response) => {
		response.writeHead(200, { 'content-length': '100' });
		response.write('{');
		response.destroy();
	},
};

for (const [what, listener] of Object.entries(others)) {
	test(`${what} on a killed node's port is not mistaken for the node`, async (t) => {
		const root = await controlHome(t, listener);
		assert.equal(await findControl(root), undefined);
		await assert.rejects(connectControl(root), { code: 'node-not-running' });
	});
}

/** A node whose time to answer ends as soon as it has begun its response with `begin`. */
function busyHome(t: TestContext, begin = (_request, _response): unknown => undefined): Promise<string> {
	let timeout = new AbortController();
	t.mock.method(AbortSignal, 'timeout', () => {
		timeout = new AbortController();
		return timeout.signal;
	});
	return controlHome(
		t,
		(request, response) => void Promise.resolve(begin(request, response)).then(() => timeout.abort()),
	);
}

const BUSY = { code: 'node-not-running', message: /did not answer/, advice: /4711/ };

test('a node that does not answer in time is not taken for a stopped one', async (t) => {
	const root = await busyHome(t);
	await assert.rejects(connectControl(root), BUSY);
	await assert.rejects(findControl(root), BUSY);
});

test('a node that pauses within its answer is not taken for a stopped one', async (t) => {
	const root = await busyHome(t, async (_, response) => {
		const received = Promise.withResolvers<void>();
		const onResponse = (): void => received.resolve();
		subscribe('http.client.response.finish', onResponse);
		response.writeHead(200, { 'content-length': '100' }).write('{');
		await received.promise;
		unsubscribe('http.client.response.finish', onResponse);
		await setImmediate();
	});
	await assert.rejects(findControl(root), BUSY);
});

test('nobody is told to start a node that is starting', async (t) => {
	const root = await controlHome(t, assert.fail);
	await rm(homePaths(root).control);
	await lockHome(homePaths(root).lock);
	await assert.rejects(connectControl(root), { code: 'node-not-running', advice: /may be starting/ });
	// A start can fetch parameters for hours, and the roster must stay editable meanwhile.
	assert.equal(await findControl(root), undefined);
});

test('the client finds the node that wrote control.json and passes its errors through', async (t) => {
	const root = await controlHome(t, (request, response) => {
		if (request.url === '/status') response.end('{"pid":4711}');
		else response.writeHead(409).end('{"error":{"code":"compute-no-chain","message":"no","advice":"a node"}}');
	});
	const node = await connectControl(root);
	await assert.rejects(node.get('/compute/1'), { code: 'compute-no-chain', message: 'no', advice: 'a node' });
});

test('starting a dry run may take longer than the default request timeout', async (t) => {
	const waits: { readonly ms: number; readonly end: AbortController }[] = [];
	t.mock.method(AbortSignal, 'timeout', (ms: number) => {
		const end = new AbortController();
		waits.push({ ms, end });
		return end.signal;
	});
	const root = await controlHome(t, (request, response) => {
		if (request.url === '/status') return response.end('{"pid":4711}');
		const forgotten = { error: { code: 'compute-unknown', message: 'no such run', advice: null } };
		if (request.method === 'GET') return response.writeHead(404).end(JSON.stringify(forgotten));
		for (const { ms, end } of waits) if (ms <= 2 * limits.chainCallMs) end.abort();
		return response.end('{"id":"run"}');
	});
	await assert.rejects(compute({ home: root, deadline: 3, json: true }), { code: 'compute-unknown' });
});

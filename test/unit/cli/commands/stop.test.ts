import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { stop } from '../../../../src/cli/commands/stop.ts';
import { homePaths } from '../../../../src/node/base/home/home.ts';
import { cli } from '../../../support/cli.ts';

/** A home whose node has only these routes. */
async function homeWith(t, routes) {
	const server = createServer(({ url }, response) => {
		if (url === '/events') response.flushHeaders();
		else if (url in routes) response.end(JSON.stringify(routes[url]()));
		else response.writeHead(404).end('{"error":{"code":"control-not-found","message":"no such path","advice":null}}');
	}).listen(0, '127.0.0.1');
	await once(server, 'listening');
	const home = await mkdtemp(join(tmpdir(), 'poster-stop-'));
	t.after(async () => {
		server.closeAllConnections();
		server.close();
		await rm(home, { recursive: true });
	});
	const control = { url: `http://127.0.0.1:${server.address().port}`, token: 'aa', pid: 4711 };
	await writeFile(homePaths(home).control, JSON.stringify(control), { mode: 0o600 });
	return home;
}

test('stop --drain stops a release 0.1 node only after its last lease has ended', async (t) => {
	const whys = [['own', 'own', 'leased'], ['own', 'result-known'], ['leased']];
	let current = whys[0];
	const leasesAtStop = [];
	// The routes of release 0.1, which has neither /maintenance nor /drain.
	const routes = {
		'/status': () => ({ id: 'old', pid: 4711 }),
		'/claims': () => {
			current = whys.shift() ?? current;
			return { claims: current.map((why) => ({ why })) };
		},
		'/stop': () => {
			leasesAtStop.push(current.filter((why) => why === 'own').length);
			return {};
		},
	};
	const home = await homeWith(t, routes);

	const { code, stdout, stderr } = await cli('stop', '--drain', '--json', '--home', home);
	assert.equal(code, 0, stdout);
	assert.deepEqual(JSON.parse(stdout), { stopping: true, pid: 4711, proofs: 2, failed: 0 });
	assert.deepEqual(leasesAtStop, [0]);
	assert.match(stderr, /Release 0\.1 cannot drain/);
});

test('stop --drain does not take a busy release 0.1 node for a stopped one', async (t) => {
	let wait = new AbortController();
	t.mock.method(AbortSignal, 'timeout', () => {
		wait = new AbortController();
		return wait.signal;
	});
	const home = await homeWith(t, {
		'/status': () => ({ id: 'old', pid: 4711 }),
		'/claims': () => ({ claims: [] }),
		'/stop': () => wait.abort(),
	});
	await assert.rejects(stop({ home, drain: true }), { message: /did not answer in time/ });
});

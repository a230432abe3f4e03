import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cli } from '../../../support/cli.ts';
import { controlHome } from '../control-home.ts';

/** A home whose node has only these routes. */
function homeWith(t, routes) {
	return controlHome(t, ({ url }, response) => {
		const [path] = url.split('?');
		if (path === '/events') response.flushHeaders();
		else if (path in routes) {
			const answer = routes[path]();
			response.writeHead(answer.error ? 500 : 200).end(JSON.stringify(answer));
		} else response.writeHead(404).end('{"error":{"code":"control-not-found","message":"no such path","advice":null}}');
	});
}

test('a drain needs --force if no safe interval begins soon, unless the deadlines are unknown', async (t) => {
	for (const [report, flags, exit] of [
		[{ interval: null }, [], 5],
		[{ interval: { startInMs: 3_600_000 } }, [], 5],
		[{ interval: null }, ['--force'], 0],
		[{ interval: null, attached: ['f01000'] }, [], 0],
	]) {
		const drain = t.mock.fn(() => ({ proofs: 0, requests: 0 }));
		const home = await homeWith(t, {
			'/status': () => ({ id: 'a', pid: 4711 }),
			'/maintenance': () => ({ node: 'a', problems: ['no-prover'], attached: [], ...report }),
			'/drain': drain,
		});
		const { code, stderr } = await cli('stop', '--drain', ...flags, '--home', home);
		assert.deepEqual([code, drain.mock.callCount()], [exit, exit === 0 ? 1 : 0], stderr);
		assert.match(stderr, /Without it: no prover/);
	}
});

test('a node whose monitoring has failed can be drained', async (t) => {
	const home = await homeWith(t, {
		'/status': () => ({ id: 'a', pid: 4711 }),
		'/maintenance': () => ({ error: { code: 'monitoring-failed', message: 'no verdict', advice: null } }),
		'/drain': () => ({ proofs: 0, requests: 0 }),
	});
	const { code, stderr } = await cli('stop', '--drain', '--home', home);
	assert.equal(code, 0, stderr);
	assert.match(stderr, /cannot tell whether a deadline needs it/);
});

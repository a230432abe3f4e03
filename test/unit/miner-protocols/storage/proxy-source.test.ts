import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PROXY_LIST_MS, ProxySource } from '../../../../src/miner-protocols/storage/proxy-source.ts';
import { pathAlarms } from '../../../../src/node/proving/storage/path-alarms.ts';
import { ResponseTooLarge } from '../../../../src/ports/http.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

test('a sector index that is too large is reported as such, and is not asked for again at once', async (t) => {
	const clock = new ManualClock();
	const post = t.mock.fn(() => Promise.reject(new ResponseTooLarge('the response exceeds 9 bytes')));
	const source = new ProxySource({ href: 'http://127.0.0.1:1', label: 'curio' }, assert.fail, clock, undefined, {
		post,
	});
	await source.holdings(1000);
	clock.advance(PROXY_LIST_MS - 1);
	const { unavailable } = pathAlarms('main', new Map([[1000, await source.holdings(1000)]]));
	assert.match(unavailable.get('curio').reason, /index is too large .* 9 bytes$/);
	assert.match(unavailable.get('curio').advice, /^Run a storage node on each machine/);
	assert.equal(post.mock.callCount(), 1);
});

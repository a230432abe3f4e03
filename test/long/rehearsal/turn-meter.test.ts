import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { meterTurns, TURN_HEADER } from './turn-meter.ts';

test('a scrape reports the CPU time of the longest turn since the previous scrape', async (t) => {
	const usage = { user: 9_000_000, system: 0 };
	t.mock.method(process, 'threadCpuUsage', () => usage);
	await using server = createServer((_request, response) => response.end()).listen(0, '127.0.0.1');
	await once(server, 'listening');
	t.mock.timers.enable({ apis: ['setInterval'] });
	using _meter = meterTurns();
	const scrape = async () =>
		(await fetch(`http://127.0.0.1:${server.address().port}/metrics`)).headers.get(TURN_HEADER);
	assert.equal(await scrape(), '0');
	for (const ms of [20, 150, 30]) {
		usage.user += 1000 * ms;
		t.mock.timers.tick(1000);
	}
	assert.deepEqual([await scrape(), await scrape()], ['150', '0']);
});

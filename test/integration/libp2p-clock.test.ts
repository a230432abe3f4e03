/** The network survives a wall clock that is corrected by hours. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { limits } from '../../src/domain/limits.ts';
import { connectAll, withNodes } from '../support/libp2p-nodes.ts';

test('connections stay open when the wall clock steps back and forth', async (t) => {
	const now = Date.now;
	let offsetMs = 0;
	t.mock.method(Date, 'now', () => now() + offsetMs);
	await withNodes(2, async (a, b) => {
		await connectAll([a, b]);
		for (offsetMs of [0, -7_200_000, 0, 0]) await sleep(1.1 * limits.pingIntervalMs);
		assert.deepEqual([a.disconnected, b.disconnected], [[], []]);
	});
});

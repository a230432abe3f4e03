import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Link, TICK_MS } from '../../../../../src/io/libp2p/connections/link.ts';

const timeline = { open: Number.POSITIVE_INFINITY };
const remotePeer = '12D3KooWDrvVVrpjr2RSa2qichGfL7w8fofMzdfNonhEv5BqsVBx';

/** The peer answers one ping after `roundTripMs`, works for `healthyMs`, and hangs. Returns the time until the reset. */
async function resetAfterMs(isMeshLarge: boolean, roundTripMs: number, healthyMs = 0) {
	const answers = [roundTripMs];
	const maConn = new EventTarget();
	const reset = new AbortController();
	const muxer = Object.assign(new EventTarget(), { maConn, ping: async () => answers.pop() ?? 0 });
	const link = new Link({ remotePeer, muxer, timeline, streams: [], abort: () => reset.abort() });
	while (answers.length > 0) link.tick(false, isMeshLarge);
	await setImmediate();
	for (let ms = 0; ms <= healthyMs; ms += TICK_MS) {
		link.tick(false, isMeshLarge);
		maConn.dispatchEvent(new Event('message'));
	}
	let silentMs = 0;
	for (; !reset.signal.aborted; silentMs += TICK_MS) link.tick(false, isMeshLarge);
	return silentMs;
}

test('a hung peer is reset after 8 s, unless it has just been slow in a large mesh', async () => {
	assert.equal(await resetAfterMs(true, 20), 8_000);
	assert.equal(await resetAfterMs(false, 5_000), 8_000);
	assert.equal(await resetAfterMs(true, 5_000, 300_000), 8_000);
	assert.ok((await resetAfterMs(true, 5_000)) > 15_000);
	assert.ok((await resetAfterMs(true, 3_600_000)) <= 38_000);
});

test('a connection that is never silent is pinged once, at its first request, so that yamux can widen its windows', (t) => {
	const maConn = new EventTarget();
	const ping = t.mock.fn(async () => 20);
	const streams = [];
	const link = new Link({ remotePeer, muxer: Object.assign(new EventTarget(), { maConn, ping }), timeline, streams });
	const pingsAfterTicks = () => {
		for (let tick = 0; tick < 20; tick++) {
			link.tick(false, false);
			maConn.dispatchEvent(new Event('message'));
		}
		return ping.mock.callCount();
	};
	assert.equal(pingsAfterTicks(), 0);
	streams.push({ protocol: '/poster/vanilla/1' });
	assert.equal(pingsAfterTicks(), 1);
});

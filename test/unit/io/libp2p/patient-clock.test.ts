import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { test } from 'node:test';
import { patientClock, patientTimeout } from '../../../../src/io/libp2p/patient-clock.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

test('a timer is punctual while the loop keeps up, and can be cancelled at any time', () => {
	for (const ms of [2, 100, 1_234, 60_001]) {
		const clock = new ManualClock();
		const fired = [];
		patientClock(clock).after(ms, () => fired.push('kept'));
		const cancel = patientClock(clock).after(ms, () => fired.push('cancelled'));
		while (clock.now() < ms - 1) clock.advance(1);
		assert.deepEqual(fired, []);
		cancel();
		clock.advance(1);
		assert.deepEqual(fired, ['kept']);
	}
});

test('an exchange survives a stall of this process that is longer than its timeout', async () => {
	await using server = createServer((peer) => peer.pipe(peer)).listen(0, '127.0.0.1');
	await once(server, 'listening');
	using signal = patientTimeout(1_500);
	await using socket = connect(server.address().port, '127.0.0.1').end('ping');
	Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_600);
	assert.equal(String(await once(socket, 'data', { signal })), 'ping');
	await once(signal, 'abort');
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CoreReader, rendezvousOrder } from '../../../src/core/reader.ts';
import { limits } from '../../../src/domain/limits.ts';
import { CoreBench, idleRecord } from '../../support/core.ts';

function setUp() {
	const bench = new CoreBench({ self: ['chain'], p: ['prover'] });
	const core = new CoreReader(bench.state, () => bench.now);
	const peer = bench.id('p');
	const heartbeat = () => bench.receive('p', { kind: 'rec', body: idleRecord() }, -1);
	return { bench, core, peer, heartbeat, isUp: () => core.members('prover')[0].isUp };
}

test('a member is down as soon as its connection ends, and up again if others relay its heartbeats', () => {
	const { bench, peer, heartbeat, isUp } = setUp();
	bench.give({ type: 'connected', peer });
	heartbeat();
	assert.equal(isUp(), true);
	bench.give({ type: 'disconnected', peer, cause: 'closed' });
	heartbeat();
	assert.equal(isUp(), false, 'its last heartbeat arrived late');
	bench.now += limits.lastHeartbeatMs + 1;
	heartbeat();
	assert.equal(isUp(), true);
});

for (const alive of [true, false]) {
	test(`after a reset, a member is ${alive ? 'up as soon as it answers' : 'down if it fails'} the probe`, () => {
		const { bench, peer, heartbeat, isUp } = setUp();
		bench.give({ type: 'connected', peer });
		heartbeat();
		bench.give({ type: 'disconnected', peer, cause: 'reset' });
		assert.equal(isUp(), false);
		bench.give({ type: 'probed', peer, alive });
		assert.equal(isUp(), alive);
	});
}

test('a frozen member is down although it keeps its connection', () => {
	const { bench, peer, heartbeat, isUp } = setUp();
	bench.give({ type: 'connected', peer });
	heartbeat();
	bench.now += limits.rankMs + 1;
	assert.equal(isUp(), false);
});

test('a read sets no timer', () => {
	const { bench, core, heartbeat } = setUp();
	heartbeat();
	bench.state.wakeAt = Number.MAX_SAFE_INTEGER;
	core.members();
	core.view(() => true);
	assert.equal(bench.state.wakeAt, Number.MAX_SAFE_INTEGER);
});

test('duties are spread over the members, in an order on which all of them agree', () => {
	const ids = ['c', 'a', 'b'];
	const keys = Array.from({ length: 30 }, (_, index) => `precheck/${1000 + index}`);
	assert.deepEqual(new Set(keys.map((key) => rendezvousOrder(key, ids)[0])), new Set(ids));
	for (const key of keys) assert.deepEqual(rendezvousOrder(key, ids), rendezvousOrder(key, ids.toReversed()));
});

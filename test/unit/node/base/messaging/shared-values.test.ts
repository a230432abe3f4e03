import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { CoreReader } from '../../../../../src/core/reader.ts';
import { observeHead } from '../../../../../src/core/runtime/index.ts';
import { SharedValues } from '../../../../../src/node/base/messaging/shared-values.ts';
import { CoreBench, published } from '../../../../support/core.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

const COUNT = { name: 'count', schema: z.int(), epochs: 100, renew: true };

function setUp() {
	const bench = new CoreBench({ self: ['chain'] });
	const clock = new ManualClock();
	const sent = [];
	const core = new CoreReader(bench.state, () => clock.now());
	const timers = [];
	const values = new SharedValues(core, { onChange: (_name, _ms, task) => timers.push(task) }, (event) =>
		sent.push(...published(bench.give(event), 'ext')),
	);
	const reach = (epoch) => {
		observeHead(bench.state.clock, { epoch, at: clock.now() });
		for (const renew of timers) renew();
	};
	return { values, sent, reach, listed: () => values.list(COUNT).map(({ subject, value }) => [subject, value]) };
}

test('a shared value is sent only when it changes', () => {
	const { values, sent, listed } = setUp();
	for (const count of [1, 1, 2]) values.publish(COUNT, 'a', count);
	assert.equal(sent.length, 2);
	assert.deepEqual(listed(), [['a', 2]]);
});

test('retracted values and values of another format are not listed', () => {
	const { values, listed, reach } = setUp();
	values.publish(COUNT, 'a', 1);
	values.retract(COUNT, 'a');
	values.publish({ ...COUNT, schema: z.string() }, 'b', 'text');
	reach(60);
	assert.deepEqual(listed(), []);
});

test('a value is renewed when the epoch becomes known, and halfway to its expiry', () => {
	const { values, sent, reach } = setUp();
	values.publish(COUNT, 'a', 1);
	for (const epoch of [5000, 5049, 5050]) reach(epoch);
	assert.deepEqual(
		sent.map(({ body }) => body.expires),
		[100, 5101, 5151],
	);
});

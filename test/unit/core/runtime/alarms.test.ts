import assert from 'node:assert/strict';
import { test } from 'node:test';
import { raisePartitionAlarm } from '../../../../src/core/deadlines/index.ts';
import { raiseAlarm } from '../../../../src/core/runtime/index.ts';
import { epoch } from '../../../../src/domain/ids.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { CoreBench, DUE_CHALLENGE } from '../../../support/core.ts';
import { dueOf, workOf } from '../../../support/submit-bench.ts';
import { showView } from '../events.ts';

test('only alarms about past actions are limited, and the reports can say so', () => {
	const { state } = new CoreBench({ self: ['prover'] });
	for (const code of ['foreign-message', 'deadline-missed', 'bad-result'])
		for (let i = 0; i < 2 * limits.alarms; i++) raiseAlarm(state, code, `item ${i}`, {});
	assert.equal(state.alarms.size, 4 * limits.alarms);
	const marked = state.alarms.values().flatMap(({ alarm }) => (alarm.facts.omitted ? [alarm.code] : []));
	assert.deepEqual([...marked].sort(), ['bad-result', 'foreign-message']);
});

test("a partition's alarms, including deadline-missed, last until it is retired", () => {
	const { bench, id } = due();
	raiseAlarm(bench.state, 'deadline-missed', id);
	raiseAlarm(bench.state, 'many-skips', id);
	bench.now += 80 * 30_000;
	bench.head(CLOSE + limits.retentionEpochs);
	assert.ok(bench.state.alarms.has(`deadline-missed/${id}`), 'for a proving period');
	bench.head(CLOSE + limits.retentionEpochs + 1);
	assert.equal(bench.state.partitions.size, 0);
	assert.equal(bench.state.alarms.size, 0);
});

test('a partition alarm names the miner, deadline and partition, whatever its subject', () => {
	const { bench, id } = due();
	raisePartitionAlarm(bench.state, 'many-skips', id, { skipped: 2 });
	raisePartitionAlarm(bench.state, 'bad-result', 'liar', { work: id });
	raisePartitionAlarm(bench.state, 'keys-differ', 'other', { ours: 'a' });
	const place = { miner: 'f01000', deadline: DUE_CHALLENGE.deadline, partition: 0 };
	assert.deepEqual(
		bench.state.alarms.values().map((raised) => raised.alarm.facts),
		[{ ...place, work: id }, { ours: 'a' }, { ...place, skipped: 2 }],
	);
});

test('an alarm about a past action expires after a day, and one about a condition stays', () => {
	const { bench } = due();
	raiseAlarm(bench.state, 'bad-result', 'liar');
	raiseAlarm(bench.state, 'keys-differ', 'other');
	bench.now += limits.alarmMs - 2_000;
	bench.second();
	raiseAlarm(bench.state, 'bad-result', 'liar');
	bench.now += 2_000;
	bench.second();
	assert.equal(bench.state.alarms.size, 2);
	bench.now += limits.alarmMs;
	bench.second();
	assert.deepEqual([...bench.state.alarms.keys()], ['keys-differ/other']);
});

const CLOSE = DUE_CHALLENGE.close;

/** A chain node with one due partition. */
function due() {
	const bench = new (class extends CoreBench {
		head(at: number): void {
			this.give({ type: 'head', epoch: epoch(at) });
			this.second();
		}
	})({ self: ['chain'] });
	bench.head(DUE_CHALLENGE.open);
	showView(bench, DUE_CHALLENGE.open, [{ challenge: DUE_CHALLENGE, due: [dueOf(0)], posted: null }]);
	const { id } = workOf(0);
	assert.ok(bench.state.partitions.has(id));
	return { bench, id };
}

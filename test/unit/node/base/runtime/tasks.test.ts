import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { limits } from '../../../../../src/domain/limits.ts';
import { TASK_ALARM_MS, Tasks } from '../../../../../src/node/base/runtime/tasks.ts';
import { recordedAlarms } from '../../../../support/alarms.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { memoryLog } from '../../../../support/memory-log.ts';

function setUp() {
	const clock = new ManualClock();
	const log = memoryLog();
	const { alarms, changes } = recordedAlarms();
	const pass = async (seconds) => {
		await settle();
		for (let second = 0; second < seconds; second++) {
			clock.advance(1000);
			await settle();
		}
	};
	return { tasks: new Tasks({ clock, log, alarms }), clock, log, changes, pass };
}

test('a task that fails now and then is retried, and is one alarm and one error in the log', async () => {
	const { tasks, log, changes, pass } = setUp();
	let runs = 0;
	tasks.every('poll', 1000, () => assert.ok(++runs > 9 || runs % 2 === 0, 'a bug'));
	await pass(20);
	assert.deepEqual([runs, changes], [21, ['+task-failed poll']]);
	assert.equal(log.entries.filter(({ level }) => level === 'error').length, 1);
	await pass(TASK_ALARM_MS / 1000);
	assert.deepEqual(changes, ['+task-failed poll', '-task-failed poll']);
});

test('a task that hangs is not started again, and delays no other task', async () => {
	const { tasks, pass } = setUp();
	const started = [];
	tasks.every('timer', 1000, () => {
		void tasks.run('hung', () => new Promise(() => started.push('hung')));
		void tasks.run('quick', () => void started.push('quick'));
	});
	await pass(2);
	assert.deepEqual(started, ['hung', 'quick', 'quick', 'quick']);
});

test('a guarded listener runs at once, and neither throws nor rejects', async () => {
	const { tasks, changes } = setUp();
	tasks.guard('throws', (text) => assert.fail(text))('a bug');
	assert.deepEqual(changes, ['+task-failed throws']);
	tasks.guard('rejects', async () => assert.fail('a bug'))();
	await settle();
	assert.deepEqual(changes, ['+task-failed throws', '+task-failed rejects']);
});

test('shutdown aborts the tasks, leaves no timer and raises no alarm', async () => {
	const { tasks, clock, changes, pass } = setUp();
	let runs = 0;
	tasks.every('waits', 1000, (signal) => clock.sleep(5000, signal));
	tasks.every('counts', 1000, () => runs++);
	tasks.onChange('follows', 1000, () => undefined);
	await pass(1);
	tasks[Symbol.dispose]();
	await pass(1);
	await tasks.run('late', () => runs++);
	assert.deepEqual([runs, changes, clock.timers], [2, [], 0]);
});

test('a task that follows changes runs at once after a change, once for a burst, and after a long calm', async () => {
	const { tasks, clock, pass } = setUp();
	const startMs = clock.now();
	const runsAt = [];
	tasks.onChange('follows', 1000, () => void runsAt.push(clock.now() - startMs));
	await pass(3);
	for (let i = 0; i < 5; i++) {
		tasks.changed();
		await settle();
	}
	await pass(limits.refreshMs / 1000 + 2);
	assert.deepEqual(runsAt, [0, 3000, 4000, 3000 + limits.refreshMs]);
});

test('a change during a run is not lost', async () => {
	const { tasks, clock, pass } = setUp();
	let runs = 0;
	tasks.onChange('slow', 1000, () => clock.sleep(2000).then(() => runs++));
	await pass(1);
	tasks.changed();
	await pass(8);
	assert.equal(runs, 2);
});

test('without a change, a task runs again only while it waits for a time or fails', async () => {
	const { tasks, pass } = setUp();
	const runs = { waits: 0, fails: 0 };
	const isWaiting = () => runs.waits < 3;
	tasks.onChange('waits', 1000, () => runs.waits++, isWaiting);
	tasks.onChange('fails', 1000, () => assert.fail(`a bug in run ${++runs.fails}`));
	await pass(8);
	assert.deepEqual(runs, { waits: 3, fails: 9 });
});

test('a task ends with its own signal', async () => {
	const { tasks, pass } = setUp();
	const until = new AbortController();
	let runs = 0;
	tasks.every('poll', 1000, () => ++runs === 2 && until.abort(), until.signal);
	await pass(5);
	assert.equal(runs, 2);
});

test('changes that may wait are collected, the last is not lost, and an urgent one overtakes them', async () => {
	const { tasks, clock, pass } = setUp();
	const startMs = clock.now();
	const runsAt = [];
	tasks.onChange('follows', 1000, () => void runsAt.push(clock.now() - startMs));
	for (let second = 1; second <= 8; second++) {
		await pass(1);
		tasks.changed(second === 7 ? 0 : 5000);
	}
	await pass(6);
	assert.deepEqual(runsAt, [0, 5000, 7000, 12_000]);
});

test('a throw while the pause is computed ends no task', async () => {
	const { tasks, pass } = setUp();
	const runs = { every: 0, onChange: 0 };
	for (const kind of Object.keys(runs))
		tasks[kind](
			kind,
			() => assert.fail('a bug'),
			() => runs[kind]++,
		);
	await pass(30);
	assert.ok(runs.every > 2 && runs.onChange > 2);
});

test('an unhandled rejection is an alarm that ends by itself', async () => {
	const { tasks, changes, pass } = setUp();
	tasks.reportUnhandled(new Error('a bug'));
	await pass(1);
	assert.equal(changes.length, 1);
	await pass(TASK_ALARM_MS / 1000);
	assert.equal(changes.length, 2);
});

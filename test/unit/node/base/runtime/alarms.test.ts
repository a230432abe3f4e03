import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../../../../src/domain/limits.ts';
import { NodeAlarms } from '../../../../../src/node/base/runtime/alarms.ts';
import { recordedAlarms } from '../../../../support/alarms.ts';

const facts = { reason: 'broken', advice: 'Fix it.' };

test('an alarm is reported once when raised and once when cleared, and lists its newest facts', () => {
	const { alarms, changes } = recordedAlarms();
	alarms.raise('role-missing', 'a', facts);
	alarms.raise('role-missing', 'a', { ...facts, count: 2 });
	assert.deepEqual(alarms.list(), [{ code: 'role-missing', subject: 'a', facts: { ...facts, count: 2 } }]);
	alarms.clear('role-missing', 'a');
	alarms.clear('role-missing', 'a');
	assert.deepEqual(changes, ['+role-missing a', '-role-missing a']);
	assert.deepEqual(alarms.list(), []);
});

test('replace clears the other subjects of its own code only', () => {
	const { alarms, changes } = recordedAlarms();
	alarms.raise('chain-permission', 'a', facts);
	alarms.replace('role-missing', new Map(Object.entries({ a: facts, b: facts })));
	changes.length = 0;
	alarms.replace('role-missing', new Map(Object.entries({ b: facts, c: facts })));
	assert.deepEqual(changes, ['-role-missing a', '+role-missing c']);
});

test('a flood of one code is bounded and does not hide another code', () => {
	const { alarms, changes } = recordedAlarms();
	for (let i = 0; i < 2 * limits.alarms; i++) alarms.raise('role-missing', String(i), facts);
	alarms.raise('chain-permission', 'a', facts);
	assert.equal(alarms.list().length, limits.alarms + 1);
	assert.equal(changes.at(-1), '+chain-permission a');
});

test('beyond the limit every miner keeps an alarm, and the first one counts the rest', () => {
	const alarms = new NodeAlarms({ alarm() {}, alarmCleared() {} });
	const risks = (length) =>
		new Map(Array.from({ length }, (_, i) => [`path-${i}`, { miner: `f0${Math.floor(i / 32)}` }]));
	alarms.replace('sectors-at-risk', risks(limits.alarms));
	alarms.replace('sectors-at-risk', risks(40 * 32));
	assert.equal(new Set(alarms.list().map(({ facts }) => facts.miner)).size, 40);
	assert.deepEqual(
		alarms.list().flatMap(({ facts }) => facts.omitted ?? []),
		[40 * 32 - limits.alarms],
	);
	alarms.replace('sectors-at-risk', risks(3));
	assert.ok(alarms.list().every(({ facts }) => facts.omitted === undefined));
});

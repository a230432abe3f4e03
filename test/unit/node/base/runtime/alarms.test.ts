import assert from 'node:assert/strict';
import { test } from 'node:test';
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

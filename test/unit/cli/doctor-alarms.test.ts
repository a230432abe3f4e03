import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkAlarms } from '../../../src/cli/doctor/mesh.ts';

test('doctor names the subject and the node of an alarm', () => {
	const alarm = { code: 'storage-slow', summary: 'Slow', subject: '/mnt/a', scope: 'node', nodes: ['disks'] };
	const [{ message }] = checkAlarms({ running: { status: { meshAlarms: [alarm] } } });
	assert.equal(message, 'storage-slow: Slow: /mnt/a on disks');
});

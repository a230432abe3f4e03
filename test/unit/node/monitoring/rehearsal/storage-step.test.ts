import assert from 'node:assert/strict';
import { test } from 'node:test';
import { badSectors } from '../../../../../src/node/monitoring/rehearsal/storage-step.ts';

test('nobody is told to restore or remove sectors that only gave no answer', () => {
	const adviceFor = (code) => badSectors('disks', 1000, [{ sector: 7, code }]).facts.advice;
	assert.match(adviceFor('short'), /Restore the files/);
	assert.match(adviceFor('no answer'), /hangs/);
	assert.doesNotMatch(adviceFor('no answer'), /Restore|remove/);
});

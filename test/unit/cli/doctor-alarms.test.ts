import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkAlarms } from '../../../src/cli/doctor/mesh.ts';
import { checkVerdicts } from '../../../src/cli/doctor/verdict.ts';

test('doctor names the subject and the node of an alarm', () => {
	const alarm = { code: 'storage-slow', summary: 'Slow', subject: '/mnt/a', scope: 'node', nodes: ['disks'] };
	const [{ message }] = checkAlarms({ running: { status: { meshAlarms: [{ ...alarm, id: 'a', fix: 'Fix it.' }] } } });
	assert.equal(message, 'storage-slow: Slow: /mnt/a on disks');
});

test('doctor fails for a miner at risk, warns of an unknown one, and skips a node without verdicts', () => {
	const figures = { miner: 'f01000', reason: '', powerBytes: null, leftMs: null, evidenceAgeMs: null, warnings: [] };
	const verdicts = ['safe', 'at-risk', 'unknown'].map((state) => ({ ...figures, state }));
	const statuses = (status) => checkVerdicts(status).map((finding) => finding.status);
	assert.deepEqual([{ verdicts }, {}, undefined].map(statuses), [['ok', 'fail', 'warn'], ['skip'], ['skip']]);
});

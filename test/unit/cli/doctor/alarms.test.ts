import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withIncident } from '../../../../src/cli/doctor/causes.ts';
import { checkAlarms, checkOperatorKeys } from '../../../../src/cli/doctor/mesh.ts';
import { checkVerdicts } from '../../../../src/cli/doctor/verdict.ts';
import { renderDoctor } from '../../../../src/cli/render/doctor.ts';

test('doctor names the subject and the node of an alarm', () => {
	const alarm = { code: 'storage-slow', summary: 'Slow', subject: '/mnt/a', scope: 'node', nodes: ['disks'] };
	const [{ message }] = checkAlarms({ running: { status: { meshAlarms: [{ ...alarm, id: 'a', fix: 'Fix it.' }] } } });
	assert.equal(message, 'Slow: /mnt/a on disks [storage-slow]');
});

test('doctor fails for a miner at risk, warns of an unknown one, and skips a stopped node', () => {
	const figures = { miner: 'f01000', reason: '', powerBytes: null, leftMs: null, evidenceAgeMs: null, warnings: [] };
	const verdicts = ['safe', 'at-risk', 'unknown'].map((state) => ({ ...figures, state, causes: [] }));
	const statuses = (status) => checkVerdicts(status).map((finding) => finding.status);
	assert.deepEqual([{ verdicts }, undefined].map(statuses), [['ok', 'fail', 'warn'], ['skip']]);
});

const down = (node, more) => ({
	id: node,
	code: 'member-down',
	subject: node,
	node,
	site: 'east',
	severity: 'warning',
	scope: 'mesh',
	nodes: ['one'],
	summary: 'A member is down',
	fix: 'Check the site.',
	...more,
});

test('members that are down together are one finding, with the severity of their notification', () => {
	const meshAlarms = [down('s10'), down('s2', { groupedWith: 's10', severity: 'critical' })];
	const [finding, ...others] = checkAlarms({ running: { status: { meshAlarms } } });
	assert.partialDeepStrictEqual(finding, { status: 'fail', fix: 'Check the site.', incident: 's2' });
	assert.match(finding.message, /at the site east: s2, s10 \[member-down\]$/);
	assert.deepEqual(others, []);
});

test('a safe verdict names the critical alarm beside it', () => {
	const figures = { reason: '', powerBytes: null, leftMs: null, evidenceAgeMs: null, warnings: ['a'], causes: [] };
	const [finding] = checkVerdicts({
		verdicts: [{ ...figures, miner: 'f01000', state: 'safe', despite: 'Block lost' }],
	});
	assert.match(renderDoctor([{ check: 'verdict', ...finding }]), /^ok +verdict +f01000: safe.*Block lost/);
});

test('a single operator key is a warning with a fix', () => {
	const [{ status, fix }] = checkOperatorKeys({ home: { operatorId: 'key' }, roster: {} });
	assert.match(`${status} ${fix}`, /^warn .*roster operator add/);
});

test('the hundred links of one tunnel are one finding, even before their alarm', () => {
	const results = Array.from({ length: 100 }, (_, index) => ({
		check: 'peers',
		status: 'warn',
		message: `chain cannot connect to s${index}`,
		fix: `Ping s${index}.`,
		alarm: { code: 'member-unreachable', subject: `s${index}` },
	})).map((result) => withIncident(result, { meshAlarms: [] }));
	assert.match(renderDoctor(results), /96 more, which --all lists\n +Fix: Ping s0\.\n\nFailures: 0\. Warnings: 1\./);
	assert.match(renderDoctor(results, { all: true }), /Ping s99/);
});

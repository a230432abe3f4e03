/** The text of `doctor` for 40 miners and 2,000 paths. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withIncident } from '../../../../src/cli/doctor/causes.ts';
import { checkMeshCoverage } from '../../../../src/cli/doctor/coverage.ts';
import { checkAlarms } from '../../../../src/cli/doctor/mesh.ts';
import { checkVerdicts } from '../../../../src/cli/doctor/verdict.ts';
import { renderDoctor } from '../../../../src/cli/render/doctor.ts';
import { fail, ok } from '../../../../src/node/operations/doctor/finding.ts';

const MINERS = Array.from({ length: 40 }, (_, i) => `f0${1000 + i}`);
const PATHS = Array.from({ length: 2000 }, (_, i) => `/mnt/${i}`);
const alarm = (id, code, subject, more) => ({
	id,
	code,
	subject,
	summary: 'Broken',
	fix: `Fix ${id}.`,
	severity: 'critical',
	scope: 'node',
	nodes: ['one'],
	...more,
});

function findings({ meshAlarms = [], lostPath = '', poor = [] }) {
	const causesOf = (miner) =>
		meshAlarms.filter((one) => one.miners?.includes(miner)).map((one) => one.causedBy ?? one.id);
	const figures = { reason: 'Why.', powerBytes: null, leftMs: null, evidenceAgeMs: null, warnings: [] };
	const status = {
		name: 'one',
		meshAlarms,
		miners: MINERS.map((miner) => ({ miner, live: 9, noHolder: lostPath ? 1 : 0, atRisk: lostPath ? 1 : 0 })),
		verdicts: MINERS.map((miner) => {
			const causes = causesOf(miner);
			return { ...figures, miner, causes, state: causes[0] ? 'at-risk' : 'safe', advice: causes[0] ? 'Act.' : null };
		}),
	};
	const sender = (miner) =>
		poor.includes(miner)
			? { ...fail(`${miner} is poor`, `Fund ${miner}.`), alarm: { code: 'sender-refused', subject: miner } }
			: ok(`${miner} can send`);
	const path = (name) =>
		name === lostPath
			? { ...fail(`cannot read ${name}`, 'Mount it.'), alarm: { code: 'storage-unavailable', subject: name } }
			: ok(`${name} is readable`);
	const checks = {
		sender: MINERS.map((miner) => ({ ...sender(miner), miner })),
		storage: PATHS.map((name) => ({ ...path(name), path: name })),
		coverage: checkMeshCoverage({ peers: [{ roles: ['storage'] }] }, status),
		alarms: [...checkAlarms({ running: { status } })],
		verdict: checkVerdicts(status),
	};
	return Object.entries(checks).flatMap(([check, list]) => list.map((one) => withIncident({ check, ...one }, status)));
}
const lines = (...args) =>
	renderDoctor(...args)
		.split(/\n+/)
		.map((line) => line.trim().replace(/ +/g, ' '));

test('healthy miners and paths take one line for each check, and --all shows each', () => {
	assert.deepEqual(lines(findings({})), [
		'ok sender the senders of 40 miners can send',
		'ok storage 2000 paths are readable',
		'ok coverage all live sectors of 40 miners are stored',
		'ok alarms no alarm is active in the mesh',
		'ok verdict f01000, f01001, f01002 and 37 more miners: safe. Why.',
		'Failures: 0. Warnings: 0.',
		'Add --miner ID for the details of a miner, or --all for everything.',
	]);
	assert.equal(lines(findings({}), { all: true }).length, 2000 + 3 * 40 + 2);
});

test('a lost shared disk comes first, as one statement with one fix', () => {
	const effects = MINERS.map((miner) =>
		alarm(miner, 'sectors-at-risk', miner, { component: 'sectors', miners: [miner], causedBy: 'disk' }),
	);
	const meshAlarms = [alarm('disk', 'storage-unavailable', '/mnt/7'), ...effects];
	const text = lines(findings({ meshAlarms, lostPath: '/mnt/7' }));
	assert.deepEqual(text.slice(0, 2), ['FAIL alarms Broken: /mnt/7 on one [storage-unavailable]', 'cannot read /mnt/7']);
	assert.ok(text.includes('f01000, f01001, f01002 and 37 more miners: AT RISK. Why.'));
	assert.deepEqual(
		text.filter((line) => /^Fix|^Failures/.test(line)),
		['Fix: Fix disk.', 'Failures: 1. Warnings: 0.'],
	);
	assert.ok(text.length <= 12, text.join('\n'));
});

test('without an alarm, findings with the same fix share a statement', () => {
	const text = lines(findings({ lostPath: '/mnt/7' }));
	assert.ok(text.includes('36 more, which --all lists') && text.includes('Failures: 2. Warnings: 0.'), text.join('\n'));
});

test('many faults of single miners are counted, and --miner shows one in full', () => {
	const results = findings({ poor: MINERS.slice(10) });
	const text = lines(results);
	assert.ok(text.includes('FAIL sender 26 more for f01014, f01015, f01016 and 23 more miners'), text.join('\n'));
	assert.ok(text.includes('Failures: 30. Warnings: 0.'));
	const one = lines(results, { miner: [1039] });
	assert.deepEqual(one.slice(0, 2), ['FAIL sender f01039 is poor', 'Fix: Fund f01039.']);
	assert.ok(one.includes('ok coverage all 9 live sectors of f01039 are stored'));
	assert.ok(one.includes('Checks also fail for f01010, f01011, f01012 and 26 more miners.'));
});

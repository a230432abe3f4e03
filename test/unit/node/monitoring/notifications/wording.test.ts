/** A person who has just been woken reads a page from the top, and runs its commands as they are printed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ALARMS } from '../../../../../src/domain/monitoring/alarms.ts';
import { incidentsOf } from '../../../../../src/node/monitoring/alarms/describe.ts';
import { reminderOf } from '../../../../../src/node/monitoring/notifications/loss-reminder.ts';
import { notificationText } from '../../../../../src/node/monitoring/notifications/notification.ts';
import { formatOf } from '../../../../../src/node/monitoring/notifications/webhook-formats.ts';
import { curio } from '../../../../../src/node/programs/curio/program.ts';

const FACTS = { miner: 'f01000', deadline: 7, reason: 'It broke.', advice: 'Repair it.', severity: 'critical' };

function incidentOf(code, facts = {}, subject = 'f01000') {
	const [incident] = incidentsOf([{ code, subject, facts: { ...FACTS, ...facts } }], 'a', String, 0);
	return { ...incident, endangers: ['f01000'] };
}

const pageOf = (incident, more = {}) => notificationText({ status: 'firing', incident, ...more });

function curioAdvice(partitions) {
	const challenge = { miner: 1234567, periodStart: 5_000_000, deadline: 47 };
	return curio.sendAgain(challenge, [...Array(partitions).keys()]);
}

test('every page says what is at stake, then gives the fix, and puts last resorts at the end', () => {
	const consequences = [incidentOf('proof-held'), incidentOf('infeasible')];
	for (const code of Object.keys(ALARMS)) {
		const incident = incidentOf(code);
		const verdict = { miner: 'f01000', state: 'at-risk', powerBytes: 2 ** 40, leftMs: 600_000, causes: [incident.id] };
		const text = pageOf(incident, { consequences, verdicts: [verdict] });
		assert.match(text, /^\[critical\] .*\nf01000 is at risk: 1 TiB of power, 10 min left.*\nFix: /, code);
		const lastDetail = text.lastIndexOf('\nAlso: ');
		assert.doesNotMatch(text.slice(0, lastDetail), /give-up|roster (miner )?remove|alerts ack/, code);
		assert.match(text.slice(lastDetail), /^Last resort: .*give-up/m, code);
	}
});

test('a page about lost power does not call the miner safe, and says why a mute did not hold it back', () => {
	const muted = { ...incidentOf('member-down', {}, 'disks'), silenced: { kind: 'mute', untilWallMs: 1 } };
	const verdicts = [{ miner: 'f01000', state: 'safe', causes: [] }];
	const text = pageOf(incidentOf('sectors-faulty', { count: 5 }), { consequences: [muted], verdicts });
	assert.doesNotMatch(text, /safe/);
	assert.match(text, /despite your mute of "A member is down: disks"/);
});

test("a page holds both of Curio's statements for 300 partitions", () => {
	const advice = curioAdvice(300);
	assert.ok(pageOf(incidentOf('deadline-at-risk', { advice })).includes(advice));
});

test('a command that does not fit is left out whole', () => {
	const weCom = formatOf(new URL('https://chat.invalid/cgi-bin/webhook/send'));
	for (let partitions = 1; partitions < 1_000; partitions += 7) {
		const incident = incidentOf('deadline-at-risk', { advice: curioAdvice(partitions) });
		const [{ body }] = weCom.requests({ status: 'firing', incident }, {});
		assert.ok(Buffer.byteLength(body.text.content) <= 2_048);
		for (const text of [incident.fix, body.text.content]) {
			for (const [statement] of text.matchAll(/`(UPDATE|DELETE)[^`]*/g)) assert.match(statement, /;$/);
		}
	}
});

test('the daily reminder counts each faulty sector once', () => {
	const faults = ['f01000', 'f01001'].map((miner) => incidentOf('sectors-faulty', { miner, count: 5 }, miner));
	const text = pageOf(reminderOf(faults), { consequences: faults });
	assert.match(text, /^f01000 and f01001 have lost the power of 10 sectors/m);
});

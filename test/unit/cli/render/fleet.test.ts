/** The reports of a mesh with 40 miners. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { renderIncidents } from '../../../../src/cli/render/alarms.ts';
import { renderFleetDeadlines, renderFleetFaults } from '../../../../src/cli/render/deadlines.ts';
import { requireMiners } from '../../../../src/cli/render/fleet.ts';
import { renderPlan } from '../../../../src/cli/render/plan.ts';
import { renderFleetCoverage } from '../../../../src/cli/render/sectors.ts';
import { renderStatus } from '../../../../src/cli/render/status.ts';
import { groupIdOf } from '../../../../src/node/monitoring/alarms/incident.ts';
import { notificationText, withVerdicts } from '../../../../src/node/monitoring/notifications/notification.ts';
import { plan } from '../../../../src/node/monitoring/verdict/planning/plan.ts';
import { fleetSituation } from '../../../support/fleet-situation.ts';

const ALL = 'f01000, f01001, f01002 and 37 more miners';
const MINERS = Array.from({ length: 40 }, (_, i) => `f0${1000 + i}`);
const count = (text, pattern) => text.split('\n').filter((line) => pattern.test(line)).length;
const atMost = (lines, text) => assert.ok(text.split('\n').length <= lines, text);
const planOf = ({ situation }) => ({ ...plan(situation, {}), verdicts: [] });

function notificationOf(fleet) {
	const verdicts = fleet.settle();
	const [incident, ...others] = fleet.situation.incidents.filter((one) => groupIdOf(one) === one.id);
	assert.deepEqual(others, []);
	const consequences = fleet.situation.incidents.filter((one) => one !== incident);
	return notificationText(withVerdicts({ status: 'firing', incident, consequences }, { verdicts, stakesOf() {} }));
}

test('a healthy fleet takes at most 30 lines in each report, and the flags give the rest', () => {
	const fleet = fleetSituation();
	const report = fleet.status();
	const { summaries } = fleet.situation;
	const status = renderStatus(report, 0);
	assert.ok(status.startsWith(`Verdict    ${ALL}: safe`), status);
	assert.match(status, /^Fleet +40 miners: 6577200 live sectors \(200\.72 PiB\), no faults$/m);
	assert.match(status, /^Mode +10 active, 10 standby, 10 shadow, 10 watch/m);
	const planned = planOf(fleet);
	const others = [renderPlan(planned), renderFleetDeadlines(summaries, 30_000), renderFleetCoverage(summaries)];
	for (const text of [status, ...others]) atMost(30, text);
	atMost(1, renderFleetFaults(summaries, 30_000));
	for (const [scope, miners] of [
		[{ all: true }, 40],
		[{ miner: [] }, 40],
		[{ miner: [1007, 1020] }, 2],
	]) {
		const text = renderStatus(report, 0, scope);
		for (const line of [/^Verdict /, /^Miner /, /^Adapter /]) assert.equal(count(text, line), miners);
		assert.equal(count(renderPlan(planned, scope), /^f0\d+ .* yes$/), 48 * miners);
	}
	assert.throws(() => requireMiners(report.verdicts, { miner: [1007, 2000] }), {
		code: 'unknown-miner',
		message: /f02000$/,
	});
});

test('a lost shared disk is stated once, with one fix, in at most 40 lines', () => {
	const fleet = fleetSituation();
	fleet.loseDisk(7);
	for (const [deadline, miner] of MINERS.entries()) {
		const facts = { miner, deadline, partition: 0, node: 'store-7', path: '/mnt/disk-7' };
		for (const code of ['proof-held', 'unbacked-skip', 'many-skips'])
			fleet.raise('chain-0', code, `work-${miner}`, facts);
		fleet.raise('chain-0', 'sectors-faulty', miner, { ...facts, partition: undefined, count: 8 });
	}
	const status = renderStatus(fleet.status(), 0);
	atMost(40, status);
	assert.match(
		status,
		new RegExp(`^Verdict +${ALL}: AT RISK .*/mnt/disk-7 on store-7\\.\nCRITICAL .*storage-unavailable`),
	);
	for (const line of [/^Verdict/, /^(CRITICAL|WARNING)/, /^ +Fix: .*give-up --miner all/])
		assert.equal(count(status, line), 1);
	const notification = notificationOf(fleet);
	atMost(11, notification);
	assert.match(notification, new RegExp(`^${ALL} are at risk: 480 TiB of power`, 'm'));
	assert.match(notification, new RegExp(`^Also: Sectors cannot be proven: ${ALL} \\(15360 sectors\\)$`, 'm'));
	const { summaries } = fleet.situation;
	const sectors = renderFleetCoverage(summaries);
	assert.equal(count(sectors, new RegExp(`/mnt/disk-7 .*${ALL}  No such file`)), 1);
	for (const text of [sectors, renderPlan(planOf(fleet)), renderFleetDeadlines(summaries, 30_000)]) atMost(40, text);
	const one = renderStatus(fleet.status(), 0, { miner: [1031] });
	assert.match(one, /Fix: .*give-up/);
	assert.deepEqual(new Set(one.match(/f0\d+/g)), new Set(['f01031']));
});

test("one miner's fault leads the report, and many separate faults do not lengthen it", () => {
	const fleet = fleetSituation();
	fleet.raise('chain-0', 'fee-debt', 'f01028', { miner: 'f01028', reason: 'It owes 3 FIL.', advice: 'Repay it.' });
	assert.match(
		renderStatus(fleet.status(), 0),
		/^Verdict +f01028: AT RISK.*\nVerdict +f01000, .* 36 more miners: safe.*\nCRITICAL .*\[fee-debt\]/,
	);
	for (const [i, miner] of MINERS.entries()) {
		fleet.raise(`prover-${i % 36}`, 'sender-blocked', miner, { miner, reason: 'A foreign message waits.' });
		fleet.raise(`prover-${i % 36}`, 'task-failed', `task-${i}`, { reason: 'It throws.' });
	}
	fleet.loseDisk(7);
	const status = renderStatus(fleet.status(), 0);
	atMost(40, status);
	assert.match(status, /Fix: .*give-up/);
	for (const code of ['fee-debt', 'sender-blocked', 'task-failed'])
		assert.match(status, new RegExp(`^(CRITICAL|WARNING) .*\\[${code}\\]$`, 'm'));
});

test('the fix of equal alarms names every miner, or says where the others are', () => {
	const unproven = fleetSituation();
	const poor = fleetSituation();
	for (const miner of MINERS) {
		unproven.raise('chain-0', 'sectors-at-risk', miner, { miner, count: 1, deadline: 3 });
		poor.raise('chain-0', 'low-balance', miner, {
			miner,
			step: 'send',
			target: `f3sender-of-${miner}`,
			amountFil: '1',
		});
	}
	for (const text of [notificationOf(unproven), renderStatus(unproven.status(), 0)])
		assert.ok(text.includes('`poster-node check --miner all --deadline 3`'), text);
	assert.equal(count(notificationOf(poor), /^Its fix: .*lotus send/), 4);
	assert.match(notificationOf(poor), /Afterwards, check 35 similar alarms with `poster-node alerts show --all`/);
	const all = renderIncidents(poor.situation.incidents, 0, { all: true }).join('\n');
	for (const miner of MINERS) assert.ok(all.includes(`lotus send f3sender-of-${miner} 1`), miner);
});

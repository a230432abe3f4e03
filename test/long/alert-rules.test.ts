/** Evaluates the alert rules with `promtool` from the PATH. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { assertMet, PROMETHEUS } from '../../scripts/needs.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

assertMet(PROMETHEUS);

const RULES = ['alerts', 'alerts-mesh'].map((name) => resolve(import.meta.dirname, `../../bootstrap/${name}.yaml`));
const DISK = 'id="d",code="storage-unavailable",severity="critical",node="store-1",summary="Lost"';

/** Each line is a series and its constant value. */
function node(instance: string, lines: readonly string[], mesh = ''): { series: string; values: string }[] {
	const target = `job="poster-node",instance="${instance}",mesh="${mesh}"`.replace(',mesh=""', '');
	return lines.map((line) => {
		const [, name, labels, value] = /^(\w+)(?:\{(.*)\})? (\S+)$/.exec(line) ?? [];
		return { series: `${name}{${[target, labels ?? []].flat().join()}}`, values: `${value}x20` };
	});
}

const OLDEST = ['up 1', 'poster_epoch 9', 'poster_epoch_seconds 30', 'poster_chain_following 1'];
const OLDER = [...OLDEST, 'poster_miner_verdict{miner="f01",state="safe"} 1'];
const CURRENT = [...OLDER, 'poster_incidents_known 1'];
const SYMPTOMS = [
	'poster_alarms{code="storage-unavailable"} 1',
	'poster_alarms{code="sectors-at-risk"} 1',
	'poster_miner_verdict{miner="f02",state="at-risk"} 1',
	'poster_miner_unposted_left_seconds{miner="f02"} 300',
];

/** The nodes, and the name and severity of each alert that fires after ten minutes. */
const CASES: Record<string, [ReturnType<typeof node>[], string[]]> = {
	'a healthy mesh raises nothing': [[node('a', CURRENT), node('b', OLDER)], []],
	'a fault is one alert, whichever nodes report it and its symptoms': [
		[
			node('a', [...CURRENT, ...SYMPTOMS, `poster_incident{${DISK}} 1`]),
			node('b', [...CURRENT, `poster_incident{${DISK}} 1`]),
			node('older', [...OLDER, ...SYMPTOMS]),
			node('dead', ['up 0']),
		],
		['PosterIncident critical'],
	],
	'a second fault with the same code is a second alert, at its own severity': [
		[
			node('a', [
				...CURRENT,
				`poster_incident{${DISK}} 1`,
				`poster_incident{${DISK.replace('"d"', '"e"').replace('critical', 'warning')}} 1`,
			]),
		],
		['PosterIncident critical', 'PosterIncident warning'],
	],
	'a fault that the nodes do not notify raises nothing': [[node('a', [...CURRENT, ...SYMPTOMS])], []],
	'the loss of all nodes is one alert': [[node('a', ['up 0']), node('b', ['up 0'])], ['PosterMeshDown critical']],
	'a node that cannot judge says so, and its alarms still page': [
		[node('a', [...OLDER, 'poster_incidents_known 0', 'poster_alarms{code="fee-debt"} 1'])],
		['PosterIncidentsUnknown warning', 'PosterAlarmCritical critical'],
	],
	'an older mesh pages beside a current one': [
		[node('a', CURRENT, 'new'), node('b', [...OLDER, ...SYMPTOMS], 'old'), node('c', ['up 0'], 'old')],
		[
			'PosterMinerAtRisk critical',
			'PosterDeadlineNear critical',
			'PosterAlarmCritical critical',
			'PosterAlarm warning',
			'PosterNodeDown warning',
		],
	],
	'on an older node, a fault with a spare is a warning': [
		[node('a', [...OLDER, 'poster_alarms{code="params-unusable"} 1'])],
		['PosterAlarm warning'],
	],
	'without a verdict, the same fault is critical': [
		[node('a', [...OLDEST, 'poster_alarms{code="params-unusable"} 1'])],
		['PosterAlarmCritical critical'],
	],
	'on an older node, standby has time to send': [[node('a', [...OLDER, 'poster_unposted_left_seconds 840'])], []],
	'older nodes without a full node page': [
		[node('a', ['up 1', 'poster_epoch 9', 'poster_chain_following 0'])],
		['PosterChainLost warning', 'PosterNoChain critical'],
	],
};

for (const [name, [nodes, alerts]] of Object.entries(CASES)) {
	test(name, (t) => {
		const expected = alerts.map((alert) => alert.split(' '));
		const check = {
			expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})',
			eval_time: '10m',
			exp_samples: expected.map(([alert, level]) => ({
				labels: `{alertname="${alert}",severity="${level}"}`,
				value: 1,
			})),
		};
		const tests = [{ interval: '1m', input_series: nodes.flat(), promql_expr_test: [check] }];
		const folder = temporaryFolder('poster-rules-', t);
		const file = join(folder, 'test.yaml');
		writeFileSync(file, JSON.stringify({ rule_files: RULES, tests }));
		const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', file], { encoding: 'utf8' });
		assert.equal(status, 0, stdout + stderr);
	});
}

/** Runs a node against real `prometheus`, `promtool` and `prometheus-alertmanager` from the PATH, all on loopback. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { assertMet, PROMETHEUS } from '../../scripts/needs.ts';
import { createMetrics } from '../../src/io/observe/metrics.ts';
import { METRICS } from '../../src/ports/metric-catalogue.ts';
import { cli } from '../support/cli.ts';
import { alertReceiver } from '../support/fakes/alert-receiver.ts';
import { freePort } from '../support/free-port.ts';
import { MeshBench, prepareStandInKey } from '../support/mesh-bench.ts';
import { page } from '../support/pages.ts';

assertMet(PROMETHEUS);

/** A node waits some epochs before it notifies of a path without sectors. */
const EPOCH_MS = 1_000;
const GROUP_BY = /`group_by: \[(.*?)\]`/.exec(page('monitoring'))[1].split(', ');
const RULES = ['alerts', 'alerts-mesh'].map((name) => resolve(import.meta.dirname, `../../bootstrap/${name}.yaml`));

test('promtool accepts the rules and every metric in the catalogue', async () => {
	const metrics = createMetrics();
	for (const [name, { kind, labels }] of Object.entries(METRICS)) {
		if (kind === 'counter') metrics.count(name, labels);
		else metrics[kind === 'gauge' ? 'gauge' : 'observe'](name, 1, labels);
	}
	const input = (await metrics.text()).match(/^(# \w+ )?poster_.*\n/gm).join('');
	execFileSync('promtool', ['check', 'metrics'], { input });
	execFileSync('promtool', ['check', 'rules', ...RULES]);
});

/** Starts both programs with the manual's route. The node must serve its metrics at `node`. */
async function startPrograms(bench, receiver) {
	const { cluster, folder } = bench;
	const [node, prometheus, alertmanager] = await Promise.all(
		[0, 1, 2].map(async () => `127.0.0.1:${await freePort()}`),
	);
	const run = async (program, address, config, ...flags) => {
		const file = join(folder, `${program}.yaml`);
		await writeFile(file, JSON.stringify(config));
		await cluster.processes.start(
			program,
			[program, `--config.file=${file}`, `--web.listen-address=${address}`, ...flags],
			process.env,
		);
	};
	const routing = {
		route: { receiver: 'hook', group_by: GROUP_BY, group_wait: '1s', group_interval: '1s' },
		receivers: [{ name: 'hook', ...receiver }],
	};
	await run(
		'prometheus-alertmanager',
		alertmanager,
		routing,
		'--cluster.listen-address=',
		`--storage.path=${folder}/alerts`,
	);
	const scraping = {
		global: { scrape_interval: '3s', evaluation_interval: '3s' },
		rule_files: RULES,
		alerting: { alertmanagers: [{ static_configs: [{ targets: [alertmanager] }] }] },
		scrape_configs: [{ job_name: 'poster-node', static_configs: [{ targets: [node] }] }],
	};
	await run('prometheus', prometheus, scraping, `--storage.tsdb.path=${folder}/series`);
	return { node, prometheus, alertmanager };
}

test('an alarm fires and resolves in Alertmanager, both directly and through Prometheus, which also runs each Grafana query', async (t) => {
	const miners = [{ id: 1100, deadlines: { 1: [0, 1] } }];
	const bench = await MeshBench.start(t, miners, EPOCH_MS, { prepareKeys: prepareStandInKey });
	const { cluster, folder } = bench;
	const hook = await alertReceiver(t);
	const { node, prometheus, alertmanager } = await startPrograms(bench, { webhook_configs: [{ url: hook.url }] });
	const config = {
		storage: { paths: [join(folder, 'storage', 'late')] },
		metrics: { address: node },
		alerts: { alertmanager: [`http://${alertmanager}`], member_down_ms: '5s' },
	};
	await bench.createMesh(bench.mesh([{ name: 'storage-1', example: 'storage', roles: ['storage'], config }]));
	await cluster.startNodes(['storage-1'], []);

	const statuses = (labels) =>
		hook.requests
			.flatMap(({ body }) => body.alerts)
			.filter((alert) => Object.keys(labels).every((key) => alert.labels[key] === labels[key]))
			.map(({ status }) => status);
	const routes = [
		{ alertname: 'storage-unavailable', instance: 'storage-1' },
		{ alertname: 'PosterIncident', code: 'storage-unavailable', node: 'storage-1' },
	];
	await bench.waitFor('both fire', async () => routes.every((labels) => statuses(labels).length > 0));
	const { panels } = JSON.parse(await readFile(resolve(import.meta.dirname, '../../bootstrap/dashboard.json'), 'utf8'));
	for (const { title, targets = [] } of panels) {
		for (const { expr } of targets) {
			const query = new URLSearchParams({ query: expr.replaceAll(/\$(instance|miner)/g, '.*') });
			const { status, error, data } = await (await fetch(`http://${prometheus}/api/v1/query?${query}`)).json();
			assert.equal(status, 'success', `${title}: ${error}`);
			if (['Open faults', 'Verdict'].includes(title)) assert.ok(data.result.length > 0, title);
		}
	}
	await bench.storage('late', { 1100: [0, 1] });
	assert.equal((await cli('alerts', 'test', '--home', cluster.node('storage-1').home.paths.root)).code, 0);
	await bench.waitFor('the test arrives', async () => statuses({ alertname: 'test' }).length > 0);
	await bench.waitFor('both resolve', async () => routes.every((labels) => statuses(labels).includes('resolved')));
	for (const labels of routes) assert.deepEqual(statuses(labels), ['firing', 'resolved']);
	bench.finish();
});

test('a second fault and grown harm each open a new PagerDuty incident, both directly and through Prometheus', async (t) => {
	const miners = [{ id: 1100, deadlines: { 20: [0, 1, 2, 3, 4, 5] } }];
	const bench = await MeshBench.start(t, miners, EPOCH_MS, { prepareKeys: prepareStandInKey });
	const { cluster } = bench;
	const pagerDuty = await alertReceiver(t);
	const details = { route: '{{ .CommonLabels.alertname }}', severity: '{{ .CommonLabels.severity }}' };
	const { node, alertmanager } = await startPrograms(bench, {
		pagerduty_configs: [{ url: pagerDuty.url, routing_key: 'test', details }],
	});
	const paths = [await bench.storage('a', { 1100: [0, 1, 2, 3] }), await bench.storage('b', { 1100: [4, 5] })];
	const config = {
		...bench.chainConfig(),
		...bench.standInConfig(),
		storage: { paths },
		metrics: { address: node },
		alerts: { alertmanager: [`http://${alertmanager}`] },
	};
	const roles = ['chain', 'storage', 'prover', 'submitter'];
	await bench.createMesh(bench.mesh([{ name: 'main', example: 'all-in-one', roles, slots: 1, config }]));
	await cluster.chain.call('Devnet.Resume');
	await cluster.startNodes(['main'], []);
	await bench.waitFor('safe', async () => (await cluster.node('main').status()).verdicts[0]?.state === 'safe');

	// PagerDuty opens an incident only for a key that it does not have open.
	const keys = (route) => {
		const triggers = pagerDuty.requests.map(({ body }) => body).filter((one) => one.event_action === 'trigger');
		const pages = triggers.filter(
			({ payload: { custom_details: one } }) => one.route === route && one.severity === 'critical',
		);
		return new Set(pages.map((one) => one.dedup_key)).size;
	};
	const routes = ['sectors-at-risk', 'PosterIncident'];
	for (const [what, path, sectors] of [
		['the first fault', paths[0], [0]],
		['the second fault', paths[1], [4]],
		['the growth', paths[0], [1, 2]],
	]) {
		const before = routes.map(keys);
		for (const sector of sectors) await rm(join(path, `sealed/s-t01100-${sector}`));
		await bench.waitFor(what, async () => routes.every((route, i) => keys(route) > before[i]));
	}
	assert.deepEqual(routes.map(keys), [3, 3]);
	bench.finish();
});

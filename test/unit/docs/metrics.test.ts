import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { RULE_FILES } from '../../../scripts/alert-rules.ts';
import { metricsPage } from '../../../scripts/docs-metrics.ts';
import { DECISION_NAMES } from '../../../src/core/api/decisions.ts';
import { createMetrics } from '../../../src/io/observe/metrics.ts';
import { METRICS, type MetricName } from '../../../src/ports/metric-catalogue.ts';
import { alarmCodes } from './source.ts';

const repository = join(import.meta.dirname, '../../..');
const read = (file: string): string => readFileSync(join(repository, file), 'utf8');
/** Names that Prometheus or its config provides. */
const SCRAPED = ['up', 'instance', 'job', 'mesh', 'le'];

function labelsOf(name: string): readonly string[] | undefined {
	if (name in METRICS) return Object.keys(METRICS[name as MetricName].labels);
	const base = name.replace(/_(bucket|sum|count)$/, '');
	if (base === name || !(base in METRICS) || METRICS[base as MetricName].kind !== 'histogram') return undefined;
	return labelsOf(base);
}

interface Panel {
	readonly title: string;
	readonly targets?: readonly { readonly expr: string }[];
}

function dashboardQueries(): string[] {
	const { panels } = JSON.parse(read('bootstrap/dashboard.json')) as { readonly panels: readonly Panel[] };
	return panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr));
}

function alertQueries(): string[] {
	return ['alerts', 'alerts-mesh'].flatMap(rulesOf);
}

function rulesOf(name: string): string[] {
	return [...read(`bootstrap/${name}.yaml`).matchAll(/^ +expr: (.+)$/gm)].map(([, expr]) => expr as string);
}

test('docs/metrics.md is up to date and lists every metric', () => {
	const page = metricsPage();
	for (const name of Object.keys(METRICS)) assert.ok(page.includes(`| \`${name}\` |`), `${name} is not listed`);
	assert.equal(read('docs/metrics.md'), page, 'run npm run docs');
});

test('the alert rules are up to date', () => {
	assert.equal(Object.keys(RULE_FILES).length, 2);
	for (const [path, text] of Object.entries(RULE_FILES)) assert.equal(read(path), text, 'run npm run docs');
});

test("the dashboard's miner variable filters every metric of a miner", () => {
	const selectors = dashboardQueries().flatMap((query) => query.match(/\bposter_miner_\w+(\{[^}]*\})?/g) ?? []);
	assert.ok(selectors.length > 10);
	for (const selector of selectors) assert.match(selector, /miner=~"\$miner"/);
});

test('every metric in the catalogue is used in the source', () => {
	const sources = globSync('src/**/*.ts', { cwd: repository })
		.filter((file) => !file.endsWith('metric-catalogue.ts'))
		.map(read)
		.join('\n');
	const silent = Object.keys(METRICS).filter((name) => !sources.includes(`'${name}'`));
	assert.deepEqual(silent, []);
});

test('dashboard and alert rules query only existing metrics and labels', async () => {
	const libraries = (await createMetrics().registry.getMetricsAsJSON()).map(({ name }) => name);
	const queries = [...dashboardQueries(), ...alertQueries()];
	assert.ok(dashboardQueries().length > 20);
	assert.ok(alertQueries().length > 10);
	for (const query of queries) {
		const known = new Set(SCRAPED);
		let metrics = 0;
		for (const [, name = '', selector = ''] of query.matchAll(
			/\b((?:poster|process|nodejs)_\w+|up)\b(?:\{([^}]*)\})?/g,
		)) {
			metrics++;
			const labels = labelsOf(name) ?? (libraries.includes(name) || name === 'up' ? [] : undefined);
			assert.ok(labels !== undefined, `${name} is not a metric: ${query}`);
			for (const label of labels) known.add(label);
			for (const [, label = ''] of selector.matchAll(/(\w+) *[=!]/g)) {
				assert.ok(labels.includes(label) || SCRAPED.includes(label), `${name} has no label ${label}: ${query}`);
			}
		}
		assert.ok(metrics > 0, query);
		for (const [, list = ''] of query.matchAll(/\b(?:by|on) \(([^)]+)\)/g)) {
			for (const label of list.split(', ')) assert.ok(known.has(label), `no label ${label}: ${query}`);
		}
	}
});

test('only alerts-mesh.yaml has rules that need the metrics of several nodes', () => {
	const overMesh = (query: string): boolean => /\b(absent|scalar)\(/.test(query);
	assert.deepEqual(rulesOf('alerts').filter(overMesh), []);
	assert.ok(rulesOf('alerts-mesh').every(overMesh));
});

test('alert rules refer only to existing alarms and decisions', () => {
	for (const [label, known] of [
		['code', alarmCodes()],
		['decision', DECISION_NAMES],
	] as const) {
		const queries = [...dashboardQueries(), ...alertQueries()].join('\n');
		const named = [...queries.matchAll(new RegExp(`${label}=~"([^"]+)"`, 'g'))].flatMap(([, list = '']) =>
			list.split('|'),
		);
		assert.ok(named.length > 0, label);
		for (const value of named) assert.ok(known.includes(value), `unknown ${label}: ${value}`);
	}
});

test('no figure of the dashboard keeps its last value when the mesh is gone', () => {
	const { panels } = JSON.parse(read('bootstrap/dashboard.json'));
	const stale = panels.filter(({ type, targets }) => type === 'stat' && !targets.every(({ instant }) => instant));
	assert.deepEqual(
		stale.map(({ title }) => title),
		[],
	);
});

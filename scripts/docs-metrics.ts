/** Generates docs/metrics.md from the metric catalogue. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { METRICS } from '../src/ports/metric-catalogue.ts';

const repository = join(import.meta.dirname, '..');
const HEAD = `# Metrics

Each node serves Prometheus metrics at \`GET /metrics\`, without a token.
See [Monitoring](monitoring.md#prometheus) for scraping, and [Alarms](alarms.md) for alarm codes.

Counters reset on restart and are absent until their first increment. A label that peers control keeps at most 2,000 values, and
further values count as \`other\`. The label \`miner\` is a miner's address.

\`npm run docs\` generates this page from \`src/ports/metric-catalogue.ts\`.
`;
const PROCESS = `## Process

The node also exports prom-client's standard \`process_*\` and \`nodejs_*\` metrics.
`;

export function metricsPage(): string {
	return [HEAD, ...ownSections(), PROCESS].join('\n');
}

/** Each line comment in the catalogue starts a section. */
function ownSections(): string[] {
	const source = readFileSync(join(repository, 'src/ports/metric-catalogue.ts'), 'utf8');
	const sections: { readonly title: string; readonly rows: string[] }[] = [];
	for (const [, title, name] of source.matchAll(/^\t\/\/ (.*)\.$|^\t(poster_\w+): \{/gm)) {
		if (title !== undefined) sections.push({ title, rows: [] });
		else sections.at(-1)?.rows.push(row(name as keyof typeof METRICS));
	}
	return sections.map(({ title, rows }) => {
		return `## ${title}\n\n| Metric | Type | Unit | Labels | Meaning |\n|---|---|---|---|---|\n${rows.join('')}`;
	});
}

function row(name: keyof typeof METRICS): string {
	const { kind, unit, labels, help } = METRICS[name];
	const described = Object.entries(labels).map(([label, meaning]) =>
		label === 'miner' ? '`miner`' : `\`${label}\`: ${meaning}`,
	);
	return `| \`${name}\` | ${kind} | ${unit} | ${described.join('<br>')} | ${help} |\n`;
}

if (import.meta.main) writeFileSync(join(repository, 'docs/metrics.md'), metricsPage());

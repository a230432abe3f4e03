/** Generates docs/metrics.md from the metric catalogue. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { METRICS } from '../src/ports/metric-catalogue.ts';

const repository = join(import.meta.dirname, '..');
const HEAD = `# Metrics

Each node serves these Prometheus metrics at \`GET /metrics\`, without a token. [Monitoring](monitoring.md#prometheus) shows how to scrape them,
and has ready-made alert rules and a Grafana dashboard. Use this page to build your own graphs.

| Question | Metric |
|---|---|
| Is my power [safe](readiness.md)? | \`poster_miner_verdict\` |
| What should page me? | \`poster_incident\` |
| How much power is already lost? | \`poster_miner_power_faulty_bytes\` |
| How early do the mesh's proofs land? | \`poster_miner_margin_seconds\` |
| How long will the sender's funds last? | \`poster_miner_sender_left_seconds\` |
| Is a prover getting slower? | \`poster_proof_usual_seconds\` |

Several nodes report the same miner, so combine their \`poster_miner_*\` values with \`max\` or \`min\`, and not with \`sum\`. The label \`miner\` is an address such as \`f01000\`, and \`code\` is that of the alarm or the error.

Do not page on \`poster_alarms\`. It ignores your acks and mutes, and lacks \`chain-lost\`, \`deadline-at-risk\`, \`member-down\` and \`node-isolated\`.

A counter is absent until it first counts something, and starts again when the node restarts. A metric keeps at most 2,000 combinations of labels, and counts further ones as \`other\`.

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
	for (const [, title, name] of source.matchAll(/^\t\/\/ (.*)\.$|^\t(poster_\w+):/gm)) {
		if (title !== undefined) sections.push({ title, rows: [] });
		else sections.at(-1)?.rows.push(row(name as keyof typeof METRICS));
	}
	return sections.map(({ title, rows }) => {
		return `## ${title}\n\n| Metric | Type | Labels | Meaning |\n|---|---|---|---|\n${rows.join('')}`;
	});
}

function row(name: keyof typeof METRICS): string {
	const { kind, labels, help } = METRICS[name];
	const described = Object.entries(labels).map(([label, meaning]) =>
		label === 'miner' || label === 'code' || meaning === 'the cause' ? `\`${label}\`` : `\`${label}\`: ${meaning}`,
	);
	return `| \`${name}\` | ${kind} | ${described.join('<br>')} | ${help} |\n`;
}

if (import.meta.main) writeFileSync(join(repository, 'docs/metrics.md'), metricsPage());

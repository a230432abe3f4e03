/** Generates the Prometheus rules in bootstrap/ from the catalogue of alarms. A test compares them. */
import { writeFileSync } from 'node:fs';
import { limits } from '../src/domain/limits.ts';
import { ALARMS, CODES, type Code } from '../src/domain/monitoring/alarms.ts';
import { COMPONENTS } from '../src/domain/monitoring/path.ts';
import { STORE_ALARM_MS } from '../src/node/monitoring/alarms/delays.ts';

interface Rule {
	readonly alert: string;
	readonly expr: string;
	/** Replaces the label by which Alertmanager groups. A rule has this or a severity. */
	readonly id?: string;
	readonly for?: string;
	/** Without it, the alert has the severity of its series. */
	readonly severity?: 'critical' | 'warning' | 'info';
	readonly summary: string;
	readonly action: string;
}

/** The labels that tell meshes apart. */
const MESH = 'job, mesh';
const JOB = 'job="poster-node"';

const critical = CODES.filter((code) => ALARMS[code].severity === 'critical');

/** A fault of one member, which is only a warning while a redundant member covers it. */
function mayBeCovered(code: Code): boolean {
	const { component, breaks } = ALARMS[code];
	return breaks === true && component !== null && COMPONENTS[component].stops !== undefined;
}

const coverable = critical.filter(mayBeCovered);
const alwaysCritical = critical.filter((code) => !mayBeCovered(code));
const anyOf = (codes: readonly Code[]): string => `"${codes.toSorted().join('|')}"`;

/** The rule is silent while a node of its mesh reports the incidents. */
function fallback(rule: Rule): Rule {
	return { ...rule, expr: `(${rule.expr}) unless on (${MESH}) (poster_incidents_known == 1)` };
}

const INCIDENTS: readonly Rule[] = [
	{
		alert: 'PosterIncident',
		// The node has already applied the causes, delays, acks and mutes.
		expr: `max by (${MESH}, id, update, code, severity, node, summary) (poster_incident)`,
		id: '{{ $labels.id }}{{ with $labels.update }}-{{ . }}{{ end }}',
		summary: '{{ $labels.summary }}{{ with $labels.node }} ({{ . }}){{ end }}',
		action: 'Run `poster-node alerts` for the details and the fix. See docs/alarms.md#{{ $labels.code }}',
	},
	{
		alert: 'PosterMeshDown',
		expr: `max by (${MESH}) (up{${JOB}}) == 0`,
		for: '2m',
		severity: 'critical',
		summary: 'Prometheus reaches no node of the mesh',
		action: 'Check the nodes and the network between them and Prometheus',
	},
	fallback({
		alert: 'PosterIncidentsUnknown',
		expr: `max by (${MESH}) (poster_incidents_known)`,
		for: '5m',
		severity: 'warning',
		summary: 'No scraped node knows the incidents of the mesh',
		action: 'Run `poster-node status` on a scraped node',
	}),
];

const BY_CODE = {
	summary: '{{ $labels.instance }} has the alarm {{ $labels.code }}',
	action: 'See docs/alarms.md#{{ $labels.code }}',
};

const FALLBACKS: readonly Rule[] = [
	{
		alert: 'PosterMinerAtRisk',
		expr: `max by (${MESH}, miner) (poster_miner_verdict{state="at-risk"}) == 1`,
		for: '30s',
		severity: 'critical',
		summary: 'The power of {{ $labels.miner }} is at risk',
		action: 'Run `poster-node status` for the cause, the time left and the fix',
	},
	{
		alert: 'PosterMinerUnknown',
		// A restarted prover may need two hours for its first proof.
		expr: `min by (${MESH}, miner) (poster_miner_verdict{state="unknown"}) == 1 unless on (miner) (poster_miner_sectors{state="live"} == 0)`,
		for: '2h',
		severity: 'warning',
		summary: 'No node can confirm that the power of {{ $labels.miner }} is safe',
		action: 'Run `poster-node status` to see which evidence is missing',
	},
	{
		alert: 'PosterDeadlineNear',
		// The first metric is absent until a partition has been due.
		expr: `((poster_miner_unposted_left_seconds or on (instance) poster_unposted_left_seconds) <= on (instance) group_left () (${limits.atRiskEpochs} * poster_epoch_seconds)) and on (instance) (poster_chain_following == 1)`,
		for: '30s',
		severity: 'critical',
		summary: "A deadline closes in {{ $value | humanizeDuration }} and a partition's proof is not on chain",
		action: 'Run `poster-node claims` on a submitter, and on each prover if there is no proof yet',
	},
	{
		alert: 'PosterAlarmCritical',
		// Where there is a verdict, `PosterMinerAtRisk` pages for a fault that no redundant member covers.
		expr: `poster_alarms{code=~${anyOf(alwaysCritical)}} > 0 or (poster_alarms{code=~${anyOf(coverable)}} > 0 unless on (instance) poster_miner_verdict)`,
		for: '30s',
		severity: 'critical',
		...BY_CODE,
	},
	{
		alert: 'PosterAlarm',
		expr: `poster_alarms{code!~${anyOf(critical)}} > 0 or (poster_alarms{code=~${anyOf(coverable)}} > 0 and on (instance) poster_miner_verdict)`,
		for: '5m',
		severity: 'warning',
		...BY_CODE,
	},
	{
		alert: 'PosterNodeDown',
		expr: `up{${JOB}} == 0 and on (${MESH}) (up{${JOB}} == 1)`,
		for: '2m',
		severity: 'warning',
		summary: '{{ $labels.instance }} is unreachable',
		action: 'Check its log and restart it',
	},
	{
		alert: 'PosterChainLost',
		expr: 'poster_chain_following == 0',
		for: '5m',
		severity: 'warning',
		summary: 'The full node of {{ $labels.instance }} is unreachable',
		action: 'Repair the full node. Other chain nodes keep announcing',
	},
	{
		alert: 'PosterStoreStalled',
		expr: `poster_store_stalled_seconds > ${STORE_ALARM_MS / 1000}`,
		severity: 'critical',
		summary: '{{ $labels.instance }} cannot write its store, so it does not claim or submit',
		action: 'Free disk space. The node resumes by itself',
	},
	{
		alert: 'PosterSplit',
		expr: 'poster_members_connected < poster_members / 2',
		for: '2m',
		severity: 'critical',
		summary: '{{ $labels.instance }} is connected to {{ $value }} members, fewer than half',
		action: 'Check the network between the sites',
	},
	{
		alert: 'PosterMemberMissing',
		expr: 'poster_members_connected < poster_members',
		for: '30m',
		severity: 'warning',
		summary: '{{ $labels.instance }} is connected to only {{ $value }} members',
		action: 'Start the missing nodes, or remove them from the roster',
	},
];

const HINTS: readonly Rule[] = [
	{
		alert: 'PosterLoopBlocked',
		expr: 'poster_loop_delay_p99_seconds > 0.1',
		for: '5m',
		severity: 'info',
		summary: '{{ $labels.instance }} is overloaded and renews its leases late',
		action: 'Reduce prover.slots or raise native.nice',
	},
	{
		alert: 'PosterBanned',
		expr: 'poster_mesh_banned > 0',
		for: '5m',
		severity: 'info',
		summary: '{{ $labels.instance }} has banned {{ $value }} members',
		action: 'Run `poster-node bans` to see the members and reasons',
	},
];

const WHOLE_MESH: readonly Rule[] = [
	{
		alert: 'PosterNoChain',
		expr: 'absent(poster_chain_following == 1) and on () poster_epoch unless on () (poster_incidents_known == 1)',
		for: '1m',
		severity: 'critical',
		summary: 'No node follows the chain, so nothing is announced or submitted',
		action: 'Repair the full nodes',
	},
	{
		alert: 'PosterRosterBehind',
		expr: 'poster_roster_version < scalar(max(poster_roster_version))',
		for: '10m',
		severity: 'info',
		summary: '{{ $labels.instance }} has the outdated roster version {{ $value }}',
		action: "Compare `poster-node roster show` on that node and on the operator's machine",
	},
];

function ruleLines(rule: Rule): string[] {
	return [
		`- alert: ${rule.alert}`,
		`  expr: ${rule.expr}`,
		...(rule.for === undefined ? [] : [`  for: ${rule.for}`]),
		...(rule.id === undefined ? [] : [`  labels: { id: "${rule.id}" }`]),
		...(rule.severity === undefined ? [] : [`  labels: { severity: ${rule.severity} }`]),
		'  annotations:',
		`    summary: ${JSON.stringify(rule.summary)}`,
		`    action: ${JSON.stringify(rule.action)}`,
	];
}

function group(name: string, comment: string, rules: readonly Rule[]): string {
	const lines = rules.flatMap(ruleLines).map((line) => `      ${line}\n`);
	return `  # ${comment}\n  - name: ${name}\n    rules:\n${lines.join('')}`;
}

function file(head: string, ...groups: readonly string[]): string {
	return `# ${head}\n# See docs/monitoring.md#prometheus. \`npm run docs\` generates this file.\n\ngroups:\n${groups.join('\n')}`;
}

/** By path in the repository. */
export const RULE_FILES: Readonly<Record<string, string>> = {
	'bootstrap/alerts.yaml': file(
		'Prometheus alert rules for one scraped node or many. Name the job `poster-node`.',
		group('poster-incidents', 'One alert for each notification that [alerts] would send.', INCIDENTS),
		group('poster-fallbacks', 'These apply only while no scraped node reports incidents.', FALLBACKS.map(fallback)),
		group('poster-hints', 'The node does not notify of these. Do not page for them.', HINTS),
	),
	'bootstrap/alerts-mesh.yaml': file(
		'Further rules for a Prometheus that scrapes every node of one mesh.',
		group('poster-whole-mesh', 'PosterNoChain is a fallback, and needs a chain node among the targets.', WHOLE_MESH),
	),
};

if (import.meta.main) {
	for (const [path, text] of Object.entries(RULE_FILES)) writeFileSync(new URL(`../${path}`, import.meta.url), text);
}

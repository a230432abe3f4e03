/** The tables of `poster-node nodes`. */
import { countOf, duration } from '../../domain/text.ts';
import type {
	NodeEngine,
	NodeProofTime,
	NodeRow,
	NodesReport,
} from '../../node/monitoring/observations/members/report.ts';
import { type Column, renderTable } from './table.ts';

const GIB = 2 ** 30;
const STATE_STYLE = { up: 'green', draining: 'yellow', down: 'red' } as const;

const service: readonly Column<NodeRow>[] = [
	{ title: 'Node', align: 'left', cell: ({ name }) => name },
	{ title: 'State', align: 'left', cell: ({ state }) => ({ text: state, style: STATE_STYLE[state] }) },
	{ title: 'Heartbeat', align: 'right', cell: heartbeat },
	{ title: 'Version', align: 'left', cell: ({ version }) => version ?? 'unknown' },
	{ title: 'Roles', align: 'left', cell: ({ roles }) => roles.join(',') || '-' },
	{
		title: 'Slots',
		align: 'right',
		cell: (row) => (row.roles.includes('prover') ? `${row.slotsInUse}/${row.slots}` : '-'),
	},
	{ title: 'Proof p50/p95', align: 'left', cell: ({ proofTimes }) => proofTimes.map(proofTime).join(', ') || '-' },
];

const hardware: readonly Column<NodeRow>[] = [
	{ title: 'Node', align: 'left', cell: ({ name }) => name },
	{ title: 'Cores', align: 'right', cell: ({ cpu }) => String(cpu?.cores) },
	{ title: 'RAM', align: 'right', cell: ({ memoryBytes }) => `${((memoryBytes ?? 0) / GIB).toFixed(1)} GiB` },
	{ title: 'CPU', align: 'left', cell: ({ cpu }) => cpu?.model || '-' },
	{ title: 'GPUs', align: 'left', cell: gpuText },
];

interface EngineLine extends NodeEngine {
	readonly node: string;
}

const engines: readonly Column<EngineLine>[] = [
	{ title: 'Node', align: 'left', cell: ({ node }) => node },
	{ title: 'Slot', align: 'left', cell: ({ slot }) => slot },
	{ title: 'Proof', align: 'left', cell: ({ proof }) => proof },
	{ title: 'Engine', align: 'left', cell: engineText },
	{
		title: 'Why',
		align: 'left',
		cell: ({ reason, fix }) => (fix === null ? reason : { text: reason, style: 'yellow' }),
	},
];

export function engineText({ engine, kernels, arithmetic }: NodeEngine): string {
	if (engine === 'stock') return 'rust-fil-proofs';
	const variant = kernels ?? arithmetic;
	return variant ? `built-in prover (${variant})` : 'built-in prover';
}

export function renderNodes({ nodes }: NodesReport): string {
	const sum = (of: (row: NodeRow) => number): number => nodes.reduce((total, row) => total + of(row), 0);
	const up = `${sum(({ state }) => Number(state !== 'down'))} of ${countOf(nodes.length, 'node')} up`;
	const slots = `${sum(({ slotsInUse }) => slotsInUse)} of ${countOf(
		sum((row) => Math.max(row.slots, row.slotsInUse)),
		'slot',
	)} in use`;
	const described = nodes.filter(({ cpu }) => cpu !== null);
	const parts = [`${up}, ${slots}`, renderTable(service, nodes), renderTable(hardware, described)];
	const lines = nodes.flatMap((row) => (row.engines ?? []).map((engine) => ({ ...engine, node: row.name })));
	if (lines.length > 0) parts.push(renderTable(engines, lines));
	if (described.length < nodes.length)
		parts.push('A node of unknown version runs release 0.1 or has not reported yet.');
	return parts.join('\n\n');
}

function heartbeat({ self, silentMs }: NodeRow): string {
	if (self) return 'this node';
	return silentMs === null ? 'none' : `${duration(silentMs)} ago`;
}

function proofTime({ proof, device, p50Ms, p95Ms }: NodeProofTime): string {
	return `${duration(p50Ms)}/${duration(p95Ms)} (${`${proof.replace('window ', '')} ${device}`.trim()})`;
}

function gpuText({ gpus }: NodeRow): string {
	const models = Map.groupBy(gpus ?? [], (name) => name);
	return [...models].map(([name, { length }]) => `${length} x ${name}`).join(', ') || '-';
}

/** The tables of `poster-node nodes`. */

import { isLargeMesh } from '../../domain/neighbours.ts';
import type { NodeEngine, NodeProofTime, NodeRow, NodesReport } from '../../node/entry/reports.ts';
import { countOf, duration } from '../../text/format.ts';
import { safeText } from '../../text/safe-text.ts';
import { firstLines, groupRows, nodesText, type Scope, total } from './fleet.ts';
import { type Cell, type Column, numberColumn, renderTable, textColumn } from './table.ts';

const GIB = 2 ** 30;
const SHOWN_WARNINGS = 4;
const ALL_HINT = 'Add --all for every member, with its hardware and proof times.';
const STATE_STYLE = { up: 'green', draining: 'yellow', down: 'red' } as const;

const memberColumns: readonly Column<NodeRow>[] = [
	textColumn('Node', ({ name }) => name),
	textColumn('State', stateCell),
	numberColumn('Heartbeat', heartbeat),
	textColumn('Version', ({ version }) => version ?? 'unknown'),
	textColumn('Roles', rolesText),
	numberColumn('Slots', (row) => slotsText([row])),
	textColumn('Proof p50/p95', ({ proofTimes }) => proofTimes.map(proofTime).join(', ') || '-'),
];

const groupColumns: readonly Column<readonly [NodeRow, ...NodeRow[]]>[] = [
	numberColumn('Nodes', ({ length }) => length),
	textColumn('State', ([row]) => stateCell(row)),
	textColumn('Site', ([{ site }]) => site),
	textColumn('Version', ([{ version }]) => version ?? 'unknown'),
	textColumn('Roles', ([row]) => rolesText(row)),
	numberColumn('Slots', slotsText),
	textColumn('Names', (rows) => nodesText(rows.map(({ name }) => name))),
];

const hardwareColumns: readonly Column<NodeRow>[] = [
	textColumn('Node', ({ name }) => name),
	numberColumn('Cores', ({ cpu }) => String(cpu?.cores)),
	numberColumn('RAM', ({ memoryBytes }) => `${((memoryBytes ?? 0) / GIB).toFixed(1)} GiB`),
	textColumn('CPU', ({ cpu }) => cpu?.model || '-'),
	textColumn('GPUs', gpuText),
];

interface EngineLine extends NodeEngine {
	readonly node: string;
}

const engineColumns: readonly Column<EngineLine>[] = [
	textColumn('Node', ({ node }) => node),
	textColumn('Slot', ({ slot }) => slot),
	textColumn('Proof', ({ proof }) => proof),
	textColumn('Engine', engineText),
	textColumn('Why', ({ reason, fix }) => (fix === null ? reason : { text: reason, style: 'yellow' })),
];

function stateCell({ state, joining, drained }: NodeRow): Cell {
	if (joining || drained) return { text: joining ? 'joining' : 'drained', style: 'yellow' };
	return { text: state, style: STATE_STYLE[state] };
}

export function engineText({ engine, kernels, arithmetic }: NodeEngine): string {
	if (engine === 'stock') return 'rust-fil-proofs';
	const variant = kernels ?? arithmetic;
	return variant ? `built-in prover (${variant})` : 'built-in prover';
}

export function renderNodes({ nodes }: NodesReport, { all }: Scope = {}): string {
	const up = `${total(nodes, ({ state }) => Number(state !== 'down'))} of ${countOf(nodes.length, 'node')} up`;
	const slots = total(nodes, (row) => Math.max(row.slots, row.slotsInUse));
	const inUse = `${total(nodes, ({ slotsInUse }) => slotsInUse)} of ${countOf(slots, 'slot')} in use`;
	const isBrief = isLargeMesh(nodes) && !all;
	const parts = [`${up}, ${inUse}`, ...(isBrief ? summary(nodes) : details(nodes))];
	if (nodes.some(({ cpu }) => cpu === null)) parts.push('A node of unknown version has not reported yet.');
	return parts.join('\n\n');
}

/** Members that are alike share a row. Those that are not up come first. */
function summary(nodes: readonly NodeRow[]): readonly string[] {
	const ordered = nodes.toSorted((a, b) => a.state.localeCompare(b.state));
	const rows = groupRows(ordered, (row) =>
		[row.state, row.joining, row.drained, row.site, row.version, rolesText(row)].join(),
	);
	const slow = engineLines(nodes).filter(({ fix }) => fix !== null);
	const warnings = groupRows(slow, ({ reason }) => reason).map((lines) => {
		const names = nodesText(lines.map(({ node }) => node));
		return safeText(`${engineText(lines[0])} on ${names}: ${lines[0].reason}`);
	});
	return [renderTable(groupColumns, rows), [...firstLines(warnings, SHOWN_WARNINGS), ALL_HINT].join('\n')];
}

function details(nodes: readonly NodeRow[]): readonly string[] {
	const described = nodes.filter(({ cpu }) => cpu !== null);
	const lines = engineLines(nodes);
	const parts = [renderTable(memberColumns, nodes), renderTable(hardwareColumns, described)];
	if (lines.length > 0) parts.push(renderTable(engineColumns, lines));
	if (isLargeMesh(nodes)) parts.push('In a large mesh, the heartbeat of a healthy storage node can be minutes old.');
	return parts;
}

function engineLines(nodes: readonly NodeRow[]): readonly EngineLine[] {
	return nodes.flatMap((row) => (row.engines ?? []).map((engine) => ({ ...engine, node: row.name })));
}

function rolesText({ roles, winningOnly }: NodeRow): string {
	return [...roles, ...(winningOnly ? ['winning'] : [])].join(',') || '-';
}

function slotsText(rows: readonly NodeRow[]): string {
	if (!rows.some(({ roles }) => roles.includes('prover'))) return '-';
	return `${total(rows, ({ slotsInUse }) => slotsInUse)}/${total(rows, ({ slots }) => slots)}`;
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

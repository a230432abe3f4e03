/** The tables of `deadlines` and `faults`. */

import {
	type DeadlineSummary,
	type FaultRow,
	type MinerSummary,
	type PartitionRow,
	rangesText,
} from '../../node/entry/reports.ts';
import { countOf, duration, powerText } from '../../text/format.ts';
import { DETAIL_HINT, namesOf, total } from './fleet.ts';
import { type Column, renderTable } from './table.ts';

export function numberColumn<Row>(title: string, value: (row: Row) => number | null): Column<Row> {
	return { title, align: 'right', cell: (row) => String(value(row) ?? '-') };
}

export function textColumn<Row>(title: string, cell: Column<Row>['cell']): Column<Row> {
	return { title, align: 'left', cell };
}

type Totals = Pick<MinerSummary, 'miner' | 'live' | 'faulty' | 'recovering' | 'atRisk' | 'sectorSize'>;

/** The rows of a table in a summary. */
const ROWS_SHOWN = 10;

const needsAttention = ({ faulty, atRisk }: Pick<Totals, 'faulty' | 'atRisk'>): boolean => faulty + atRisk > 0;

/** One line on a miner's sectors. */
export function minerText(miner: Totals): string {
	return `${miner.miner}: ${sectorsText([miner], () => '')}`;
}

/** One line on the sectors of all miners, which names those that need attention. */
export function fleetText(miners: readonly Totals[]): string {
	const where = (key: 'faulty' | 'atRisk'): string => ` in ${namesOf(miners.filter((miner) => miner[key] > 0))}`;
	return `${countOf(miners.length, 'miner')}: ${sectorsText(miners, where)}`;
}

function sectorsText(miners: readonly Totals[], where: (key: 'faulty' | 'atRisk') => string): string {
	const count = (key: Exclude<keyof Totals, 'miner'>): number => total(miners, (miner) => miner[key]);
	const power = (key: 'live' | 'faulty'): string => powerText(total(miners, (miner) => miner[key] * miner.sectorSize));
	const live = count('live');
	const faulty = count('faulty');
	const atRisk = count('atRisk');
	const share = `${((100 * faulty) / live).toFixed(2)}%, ${power('faulty')}`;
	const faults =
		faulty === 0 ? 'no faults' : `${faulty} FAULTY (${share})${where('faulty')}, ${count('recovering')} recovering`;
	return `${countOf(live, 'live sector')} (${power('live')}), ${faults}${atRisk > 0 ? `, ${atRisk} AT RISK${where('atRisk')}` : ''}`;
}

/** A titled table of the first rows, followed by an empty line. Nothing without a row. */
export function firstRows<Row>(
	title: string,
	columns: readonly Column<Row>[],
	rows: readonly Row[],
): readonly string[] {
	const part = rows.length > ROWS_SHOWN ? ` (${ROWS_SHOWN} of ${rows.length})` : '';
	return rows.length === 0 ? [] : [`${title}${part}:`, renderTable(columns, rows.slice(0, ROWS_SHOWN)), ''];
}

/** The deadlines of all miners that need attention, and the next ones. With `index`, only the deadlines of that index. */
export function renderFleetDeadlines(miners: readonly MinerSummary[], epochMs: number, index?: number): string {
	const rows = miners
		.flatMap((summary) => summary.deadlines.map((deadline) => ({ ...deadline, summary })))
		.filter((row) => row.live > 0 && (index ?? row.index) === row.index)
		.sort((a, b) => a.close - b.close);
	const columns: readonly Column<(typeof rows)[number]>[] = [
		textColumn('Miner', ({ summary }) => summary.miner),
		...countColumns<(typeof rows)[number]>(({ summary }) => summary),
		textColumn('Opens', ({ summary, open }) => timeOf(summary, epochMs)(open)),
		textColumn('Closes', ({ summary, close }) => timeOf(summary, epochMs)(close)),
	];
	const healthy = rows.filter((row) => !needsAttention(row));
	return [
		fleetText(miners),
		'',
		...firstRows('Deadlines with faulty sectors or sectors at risk', columns, rows.filter(needsAttention)),
		...firstRows('Next healthy deadlines', columns, healthy),
		DETAIL_HINT,
	].join('\n');
}

/** One row for each miner that has faulty sectors, the most power first. */
export function renderFleetFaults(miners: readonly MinerSummary[], epochMs: number): string {
	const powerOf = ({ faulty, sectorSize }: MinerSummary): number => faulty * sectorSize;
	const rows = miners.filter(({ faulty }) => faulty > 0).sort((a, b) => powerOf(b) - powerOf(a));
	if (rows.length === 0) return fleetText(miners);
	const nextStep = (summary: MinerSummary): string => {
		const undeclared = summary.deadlines.filter(({ faulty, recovering }) => faulty > recovering);
		const closes = summary.deadlines.flatMap(({ faulty, close }) => (faulty > 0 ? close : []));
		const epochs = undeclared.length > 0 ? undeclared.map((deadline) => cutoffOf(summary, deadline)) : closes;
		return `${undeclared.length > 0 ? 'declare' : 'prove'} before ${timeOf(summary, epochMs)(Math.min(...epochs))}`;
	};
	const columns: readonly Column<MinerSummary>[] = [
		textColumn('Miner', (row) => row.miner),
		numberColumn('Faulty', (row) => row.faulty),
		numberColumn('Recovering', (row) => row.recovering),
		{ title: 'Power', align: 'right', cell: (row) => powerText(powerOf(row)) },
		textColumn('Next step', nextStep),
	];
	return [fleetText(miners), '', ...firstRows('Miners with faulty sectors', columns, rows), DETAIL_HINT].join('\n');
}

function countColumns<Row extends DeadlineSummary>(summaryOf: (row: Row) => MinerSummary): readonly Column<Row>[] {
	return [
		numberColumn('Deadline', (row) => row.index),
		numberColumn('Partitions', (row) => row.partitions),
		numberColumn('On chain', (row) => (row.index === summaryOf(row).currentDeadline ? row.provenPartitions : null)),
		numberColumn('Live', (row) => row.live),
		numberColumn('Faulty', (row) => row.faulty),
		numberColumn('Recovering', (row) => row.recovering),
		numberColumn('At risk', (row) => row.atRisk),
	];
}

/** The next cutoff for a recovery. */
function cutoffOf({ epoch, provingPeriod }: MinerSummary, { faultCutoff }: DeadlineSummary): number {
	return faultCutoff + (epoch < faultCutoff ? 0 : provingPeriod);
}

export function renderDeadlines(summary: MinerSummary, epochMs: number): string {
	const { epoch, periodStart, provingPeriod, currentDeadline } = summary;
	const when = timeOf(summary, epochMs);
	const columns: readonly Column<DeadlineSummary>[] = [
		...countColumns(() => summary),
		textColumn('Opens', (row) =>
			row.index === currentDeadline ? { text: `${row.open} (current)`, style: 'bold' } : when(row.open),
		),
	];
	return [
		minerText(summary),
		`Epoch ${epoch}. The proving period started at ${when(periodStart)}, and the next starts at ${when(periodStart + provingPeriod)}.`,
		`Current deadline ${currentDeadline}: ${windowText(summary, currentDeadline, epochMs)}`,
		'',
		renderTable(columns, summary.deadlines),
	].join('\n');
}

export function renderDeadline(
	summary: MinerSummary,
	index: number,
	partitions: readonly PartitionRow[],
	epochMs: number,
): string {
	const isCurrent = index === summary.currentDeadline;
	const head = `Deadline ${index} of ${summary.miner}${isCurrent ? ' (current)' : ''}: ${windowText(summary, index, epochMs)}`;
	if (partitions.length === 0) return `${head}\nIt has no sectors.`;
	const blocks = partitions.map((row) =>
		[
			`Partition ${row.partition}${isCurrent ? (row.proven ? ': proven' : ': not proven') : ''}`,
			...(['all', 'live', 'active', 'faulty', 'recovering'] as const).map(
				(set) =>
					`  ${set.padEnd(10)} ${String(row[set].length).padStart(5)}${row[set].length > 0 ? `  [${rangesText(row[set])}]` : ''}`,
			),
		].join('\n'),
	);
	return [head, ...blocks].join('\n\n');
}

export function renderFaults(summary: MinerSummary, all: readonly FaultRow[], epochMs: number): string {
	const when = timeOf(summary, epochMs);
	const rows = all
		.filter(({ miner }) => miner === summary.miner)
		.flatMap((row) => {
			const deadline = summary.deadlines[row.deadline] as DeadlineSummary;
			const declared = new Set(row.recovering);
			return [
				{
					...row,
					state: 'faulty',
					sectors: row.sectors.filter((sector) => !declared.has(sector)),
					next: `declare before ${when(cutoffOf(summary, deadline))}`,
				},
				{ ...row, state: 'recovering', sectors: row.recovering, next: `prove before ${when(deadline.close)}` },
			].filter(({ sectors }) => sectors.length > 0);
		});
	const columns: readonly Column<(typeof rows)[number]>[] = [
		numberColumn('Deadline', (row) => row.deadline),
		numberColumn('Partition', (row) => row.partition),
		textColumn('State', (row) => row.state),
		numberColumn('Count', (row) => row.sectors.length),
		textColumn('Next step', (row) => row.next),
		textColumn('Sectors', (row) => rangesText(row.sectors)),
	];
	return rows.length === 0 ? minerText(summary) : `${minerText(summary)}\n\n${renderTable(columns, rows)}`;
}

function windowText(summary: MinerSummary, index: number, epochMs: number): string {
	const { faultCutoff, challenge, open, close } = summary.deadlines[index] as DeadlineSummary;
	const when = timeOf(summary, epochMs);
	return `fault cutoff ${when(faultCutoff)}, challenge ${when(challenge)}, open ${when(open)}, close ${when(close)}`;
}

function timeOf({ epoch }: MinerSummary, epochMs: number): (target: number) => string {
	return (target) => {
		const span = duration(Math.abs(target - epoch) * epochMs);
		return `${target} (${target === epoch ? 'now' : target > epoch ? `in ${span}` : `${span} ago`})`;
	};
}

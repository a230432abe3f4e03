/**
 * The output of `deadlines` and `faults`, and the line about a miner's sectors that other reports share.
 *
 * A report about several miners is a summary by default, which the functions named `Fleet` render. The others show one
 * miner in full.
 */

import {
	type DeadlineSummary,
	type FaultRow,
	type MinerSummary,
	type PartitionRow,
	rangesText,
} from '../../node/entry/reports.ts';
import { countOf, duration, powerText } from '../../text/format.ts';
import { DETAIL_HINT, namesOf, total } from './fleet.ts';
import { type Column, numberColumn, renderTable, textColumn } from './table.ts';

type Totals = Pick<MinerSummary, 'miner' | 'live' | 'faulty' | 'recovering' | 'atRisk' | 'sectorSize'>;

/** The rows of a table in a summary. */
const ROWS_SHOWN = 10;

const needsAttention = ({ faulty, atRisk }: Pick<Totals, 'faulty' | 'atRisk'>): boolean => faulty + atRisk > 0;

/** For example: "f01000: 100 live sectors (3.13 TiB), 2 FAULTY (2.00%, 64 GiB), 0 recovering". */
export function minerText(miner: Totals): string {
	return `${miner.miner}: ${sectorsText([miner], () => '')}`;
}

/** One line on the sectors of all miners, which names those that need attention. */
export function fleetText(miners: readonly Totals[]): string {
	const affectedMiners = (key: 'faulty' | 'atRisk'): string =>
		` in ${namesOf(miners.filter((miner) => miner[key] > 0))}`;
	return `${countOf(miners.length, 'miner')}: ${sectorsText(miners, affectedMiners)}`;
}

function sectorsText(miners: readonly Totals[], affectedMiners: (key: 'faulty' | 'atRisk') => string): string {
	const count = (key: Exclude<keyof Totals, 'miner'>): number => total(miners, (miner) => miner[key]);
	const power = (key: 'live' | 'faulty'): string => powerText(total(miners, (miner) => miner[key] * miner.sectorSize));
	const live = count('live');
	const faulty = count('faulty');
	const atRisk = count('atRisk');
	const share = `${((100 * faulty) / live).toFixed(2)}%, ${power('faulty')}`;
	const faults =
		faulty === 0
			? 'no faults'
			: `${faulty} FAULTY (${share})${affectedMiners('faulty')}, ${count('recovering')} recovering`;
	const risk = atRisk > 0 ? `, ${atRisk} AT RISK${affectedMiners('atRisk')}` : '';
	return `${countOf(live, 'live sector')} (${power('live')}), ${faults}${risk}`;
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

/**
 * The deadlines of all miners that need attention, and the next ones. With `index`, only the deadlines of that index.
 */
export function renderFleetDeadlines(miners: readonly MinerSummary[], epochMs: number, index?: number): string {
	const rows = miners
		.flatMap((summary) => summary.deadlines.map((deadline) => ({ ...deadline, summary })))
		.filter((row) => row.live > 0 && (index === undefined || row.index === index))
		.sort((a, b) => a.close - b.close);
	const columns: readonly Column<(typeof rows)[number]>[] = [
		textColumn('Miner', ({ summary }) => summary.miner),
		...countColumns<(typeof rows)[number]>(({ summary }) => summary),
		textColumn('Opens', ({ summary, open }) => epochFormatter(summary, epochMs)(open)),
		textColumn('Closes', ({ summary, close }) => epochFormatter(summary, epochMs)(close)),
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
	const columns: readonly Column<MinerSummary>[] = [
		textColumn('Miner', (row) => row.miner),
		numberColumn('Faulty', (row) => row.faulty),
		numberColumn('Recovering', (row) => row.recovering),
		numberColumn('Power', (row) => powerText(powerOf(row))),
		textColumn('Next step', (row) => nextStep(row, epochMs)),
	];
	return [fleetText(miners), '', ...firstRows('Miners with faulty sectors', columns, rows), DETAIL_HINT].join('\n');
}

/**
 * A faulty sector must be declared recovered before its deadline's fault cutoff, and then be proven before the close.
 */
function nextStep(summary: MinerSummary, epochMs: number): string {
	const when = epochFormatter(summary, epochMs);
	const undeclared = summary.deadlines.filter(({ faulty, recovering }) => faulty > recovering);
	const cutoffs = undeclared.map((deadline) => cutoffOf(summary, deadline));
	if (cutoffs.length > 0) return `declare before ${when(Math.min(...cutoffs))}`;
	const closes = summary.deadlines.flatMap(({ faulty, close }) => (faulty > 0 ? close : []));
	return `prove before ${when(Math.min(...closes))}`;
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
	const when = epochFormatter(summary, epochMs);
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
	return [head, ...partitions.map((row) => partitionText(row, isCurrent))].join('\n\n');
}

function partitionText(row: PartitionRow, isCurrent: boolean): string {
	const state = row.proven ? ': proven' : ': not proven';
	const sets = (['all', 'live', 'active', 'faulty', 'recovering'] as const).map((set) => {
		const ranges = row[set].length > 0 ? `  [${rangesText(row[set])}]` : '';
		return `  ${set.padEnd(10)} ${String(row[set].length).padStart(5)}${ranges}`;
	});
	return [`Partition ${row.partition}${isCurrent ? state : ''}`, ...sets].join('\n');
}

export function renderFaults(summary: MinerSummary, all: readonly FaultRow[], epochMs: number): string {
	const when = epochFormatter(summary, epochMs);
	const rows = all
		.filter(({ miner }) => miner === summary.miner)
		.flatMap((row) => {
			const deadline = summary.deadlines[row.deadline] as DeadlineSummary;
			const declared = new Set(row.recovering);
			const undeclared = row.sectors.filter((sector) => !declared.has(sector));
			return [
				{ ...row, state: 'faulty', sectors: undeclared, next: `declare before ${when(cutoffOf(summary, deadline))}` },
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
	const when = epochFormatter(summary, epochMs);
	return `fault cutoff ${when(faultCutoff)}, challenge ${when(challenge)}, open ${when(open)}, close ${when(close)}`;
}

/** Returns a function that shows an epoch with its distance from now, such as "4120 (in 12m30s)". */
function epochFormatter({ epoch }: MinerSummary, epochMs: number): (target: number) => string {
	return (target) => {
		if (target === epoch) return `${target} (now)`;
		const span = duration(Math.abs(target - epoch) * epochMs);
		return target > epoch ? `${target} (in ${span})` : `${target} (${span} ago)`;
	};
}

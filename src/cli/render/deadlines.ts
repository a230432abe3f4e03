/** The tables of `deadlines` and `faults`. */
import { duration, powerText } from '../../domain/text.ts';
import type { DeadlineSummary, MinerSummary } from '../../node/monitoring/health/api.ts';
import type { PartitionRow } from '../../node/monitoring/health/reports.ts';
import { rangesText } from '../../node/monitoring/health/text.ts';
import { type Column, renderTable } from './table.ts';

export interface FaultRow {
	readonly miner: string;
	readonly deadline: number;
	readonly partition: number;
	readonly sectors: readonly number[];
	readonly recovering: readonly number[];
}

export function numberColumn<Row>(title: string, value: (row: Row) => number | null): Column<Row> {
	return { title, align: 'right', cell: (row) => String(value(row) ?? '-') };
}

export function textColumn<Row>(title: string, cell: Column<Row>['cell']): Column<Row> {
	return { title, align: 'left', cell };
}

/** One line on a miner's sectors. */
export function minerText({
	miner,
	live,
	faulty,
	recovering,
	atRisk,
	sectorSize,
}: Pick<MinerSummary, 'miner' | 'live' | 'faulty' | 'recovering' | 'atRisk' | 'sectorSize'>): string {
	const share = `${((100 * faulty) / live).toFixed(2)}%, ${powerText(faulty * sectorSize)}`;
	const faults = faulty === 0 ? 'no faults' : `${faulty} FAULTY (${share}), ${recovering} recovering`;
	return `${miner}: ${live} live sectors (${powerText(live * sectorSize)}), ${faults}${atRisk > 0 ? `, ${atRisk} AT RISK` : ''}`;
}

export function renderDeadlines(summary: MinerSummary, epochMs: number): string {
	const { epoch, periodStart, provingPeriod, currentDeadline } = summary;
	const when = timeOf(summary, epochMs);
	const columns: readonly Column<DeadlineSummary>[] = [
		numberColumn('Deadline', (row) => row.index),
		numberColumn('Partitions', (row) => row.partitions),
		numberColumn('Proven', (row) => (row.index === currentDeadline ? row.provenPartitions : null)),
		numberColumn('Live', (row) => row.live),
		numberColumn('Faulty', (row) => row.faulty),
		numberColumn('Recovering', (row) => row.recovering),
		numberColumn('At risk', (row) => row.atRisk),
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
	const { epoch, provingPeriod, deadlines } = summary;
	const when = timeOf(summary, epochMs);
	const rows = all
		.filter(({ miner }) => miner === summary.miner)
		.flatMap((row) => {
			const { faultCutoff, close } = deadlines[row.deadline] as DeadlineSummary;
			const declared = new Set(row.recovering);
			const cutoff = faultCutoff + (epoch < faultCutoff ? 0 : provingPeriod);
			return [
				{
					...row,
					state: 'faulty',
					sectors: row.sectors.filter((sector) => !declared.has(sector)),
					next: `declare before ${when(cutoff)}`,
				},
				{ ...row, state: 'recovering', sectors: row.recovering, next: `prove before ${when(close)}` },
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

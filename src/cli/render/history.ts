/** The table and the CSV of `poster-node history`. */

import {
	gatherMs,
	type HistoryReport,
	type HistoryRow,
	lossText,
	type PastEvent,
	shownSkips,
} from '../../node/entry/reports.ts';
import { countOf, duration } from '../../text/format.ts';
import { safeText } from '../../text/safe-text.ts';
import { type CsvColumns, renderCsv } from './csv.ts';
import { dateText } from './date.ts';
import { groupRows } from './fleet.ts';
import { type Column, numberColumn, renderTable, textColumn } from './table.ts';

const OUTCOME_STYLE = { proven: 'cyan', missed: 'red', posted: 'green', landed: 'green' } as const;
const FIL_DIGITS = 18;

const columns: readonly Column<HistoryRow>[] = [
	textColumn('Time (UTC)', ({ wallMs }) => dateText(wallMs).slice(5, -3)),
	textColumn('Miner', ({ miner }) => miner),
	numberColumn('Dl/Part', (row) => (row.kind === 'post' ? `${row.deadline}/${row.partition}` : row.kind)),
	textColumn('Outcome', ({ outcome, isDisputed }) =>
		isDisputed ? { text: 'disputed', style: 'red' } : { text: outcome, style: OUTCOME_STYLE[outcome] },
	),
	textColumn('Prover', ({ prover }) => prover ?? '-'),
	textColumn('Signer', ({ signer }) => signer ?? '-'),
	numberColumn('Read', (row) => time(gatherMs(row))),
	numberColumn('Prove', ({ proveMs }) => time(proveMs)),
	numberColumn('Skips', shownSkips),
	numberColumn('Gas', ({ gasUsed }) => (gasUsed === null ? '-' : `${(gasUsed / 1e6).toFixed(1)}M`)),
	numberColumn('Margin', ({ marginMs }) => time(marginMs)),
];
/** How long before or after the miner software's proof landed the mesh had its own ready. */
const leadColumn: Column<HistoryRow> = numberColumn('Mesh was', leadText);
const messageColumn: Column<HistoryRow> = textColumn('Message', (row) => row.message ?? '-');

const eventColumns: readonly Column<PastEvent>[] = [
	textColumn('Time (UTC)', ({ wallMs }) => dateText(wallMs).slice(5, -3)),
	numberColumn('Lasted', (one) =>
		one.kind === 'incident' || one.endWallMs > one.wallMs ? duration(one.endWallMs - one.wallMs) : '-',
	),
	textColumn('Event', eventText),
];

const csvColumns: CsvColumns<HistoryRow> = {
	time: ({ wallMs }) => new Date(wallMs).toISOString(),
	miner: (row) => row.miner,
	kind: (row) => row.kind,
	deadline: (row) => (row.kind === 'post' ? row.deadline : null),
	partition: (row) => (row.kind === 'post' ? row.partition : null),
	outcome: (row) => row.outcome,
	prover: (row) => row.prover,
	signer: (row) => row.signer,
	sectors: (row) => row.sectors,
	skipped: (row) => row.skipped,
	find_ms: ({ stepMs }) => stepMs?.['find'],
	open_ms: ({ stepMs }) => stepMs?.['open'],
	transfer_ms: ({ stepMs }) => stepMs?.['transfer'],
	check_ms: ({ stepMs }) => stepMs?.['check'],
	prove_ms: (row) => row.proveMs,
	verify_ms: ({ stepMs }) => stepMs?.['verify'],
	message: (row) => row.message,
	gas_used: (row) => row.gasUsed,
	fee_fil: ({ fee }) => (fee === null ? null : decimalFil(fee)),
	included_epoch: (row) => row.includedAt,
	close_epoch: (row) => (row.kind === 'post' ? row.close : null),
	margin_epochs: (row) => row.marginEpochs,
	lead_ms: (row) => row.leadMs,
	work: (row) => row.work,
	posted_skips: (row) => row.postedSkips,
	cause: lossText,
};

export function renderHistory(report: HistoryReport): string {
	const { events = [] } = report;
	const eventTable = events.length === 0 ? '' : renderTable(eventColumns, events);
	return [partitionsText(report), causeLines(report.rows).join('\n'), eventTable].filter(Boolean).join('\n\n');
}

/** One line for each deadline that has lost sectors, or several if its partitions had different causes. */
function causeLines(rows: readonly HistoryRow[]): string[] {
	return groupRows(rows.filter(lossText), (row) => `${row.miner}/${row.close}/${lossText(row)}`).map((all) => {
		const [{ wallMs, miner, deadline }] = all;
		const partitions = `partition${all.length === 1 ? '' : 's'} ${all.map(({ partition }) => partition).join(', ')}`;
		return safeText(
			`${dateText(wallMs).slice(5, -3)}  ${miner} deadline ${deadline}, ${partitions}: ${lossText(all[0])}`,
		);
	});
}

function eventText({ kind, code, id, summary, sectors, cause }: PastEvent): string {
	const notes = kind === 'incident' || kind === 'node-stopped' ? [] : [id];
	if (sectors !== undefined) notes.push(countOf(sectors, 'sector'));
	if (cause !== undefined) notes.push(`caused by ${cause}`);
	return `${summary}${notes.length === 0 ? '' : ` (${notes.join(', ')})`} [${code ?? kind}]`;
}

function partitionsText({ totals, skippedSectors, disputed, rows }: HistoryReport): string {
	if (rows.length === 0) return 'No partition was proven or missed in this period.';
	const { landed, posted, proven, missed } = totals;
	const total = landed + posted + proven + missed;
	// A requested proof and the partition that it proves each have a row.
	const isMixed = new Set(rows.map(({ kind }) => kind)).size > 1;
	const leads = rows.some(({ leadMs }) => leadMs !== null) ? [leadColumn] : [];
	const counts = Object.entries({ landed, posted, proven }).flatMap(([name, count]) =>
		count > 0 ? `${count} ${name}` : [],
	);
	const skips = skippedSectors ? ` The proofs on chain skipped ${countOf(skippedSectors, 'sector')}.` : '';
	const disputes = disputed ? ` ${disputed} of those proofs lost a dispute.` : '';
	const lines = [
		renderTable([...columns, ...leads, messageColumn], rows),
		'',
		`${countOf(total, 'partition')}${isMixed ? ' and requests' : ''}: ${[...counts, `${missed} missed`].join(', ')}.${skips}${disputes}`,
	];
	if (leads.length > 0) lines.push('"Mesh was" compares the end of its proof with the landing of the other one.');
	if (rows.length < total) lines.push(`The table shows the newest ${rows.length}. For more, use --limit or --csv.`);
	return lines.join('\n');
}

export function historyCsv({ rows }: HistoryReport): string {
	return renderCsv(csvColumns, rows);
}

function leadText({ leadMs }: HistoryRow): string {
	return leadMs === null ? '-' : `${duration(Math.abs(leadMs))} ${leadMs < 0 ? 'later' : 'earlier'}`;
}

function time(ms: number | null): string {
	return ms === null ? '-' : duration(ms);
}

function decimalFil(atto: string): string {
	const digits = atto.padStart(FIL_DIGITS + 1, '0');
	return `${digits.slice(0, -FIL_DIGITS)}.${digits.slice(-FIL_DIGITS)}`;
}

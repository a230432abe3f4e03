/** The tables of `sectors` and `check`. */
import { coarseDuration, countOf, powerText } from '../../domain/text.ts';
import type { MinerSummary, PathSummary } from '../../node/monitoring/health/api.ts';
import type {
	CheckedSector,
	CheckReport,
	SectorFilter,
	SectorLocation,
	SelectedSectors,
} from '../../node/monitoring/health/reports.ts';
import { rangesText } from '../../node/monitoring/health/text.ts';
import { minerText, numberColumn, textColumn } from './deadlines.ts';
import { type Cell, type Column, renderTable } from './table.ts';

const statusCell = (problem: string | null): Cell | string =>
	problem === null ? 'ok' : { text: problem, style: 'red' };

export function renderCoverage(summary: MinerSummary, epochMs: number): string {
	const { live, noHolder, oneHolder, lostWith, sectorSize, paths } = summary;
	const columns: readonly Column<PathSummary>[] = [
		textColumn('Node', (row) => row.node),
		textColumn('Path', (row) => row.path ?? '-'),
		textColumn('Storage id', (row) => row.id ?? '-'),
		numberColumn('Sectors', (row) => row.sectors),
		numberColumn('Read ms', ({ speed }) => rounded(speed?.readMs)),
		numberColumn('Sectors/s', ({ speed }) => rounded(speed?.sectorsPerSecond)),
		textColumn('Status', (row) => statusCell(row.problem)),
	];
	const noPaths = noHolder < live ? 'Only the nodes of this miner see its paths.' : 'No storage path is known.';
	return [
		minerText(summary),
		`Usable copies: ${noHolder} with none (--no-holder), ${oneHolder} with one (--one-holder), ${live - noHolder - oneHolder} with several.`,
		...Object.entries(lostWith).map(
			([node, count]) => `Lost if ${node} dies: ${countOf(count, 'sector')} (${powerText(count * sectorSize)}).`,
		),
		precheckText(summary, epochMs),
		'',
		paths.length === 0 ? noPaths : renderTable(columns, paths),
	].join('\n');
}

function rounded(value: number | undefined): number | null {
	return value === undefined ? null : Number(value.toFixed(value < 10 ? 2 : 0));
}

function precheckText({ live, precheck }: MinerSummary, epochMs: number): string {
	if (precheck === undefined) return 'Pre-checked: no recent pre-check is known.';
	const { checked, behind, epochs } = precheck;
	const text = `Pre-checked in the last ${coarseDuration(epochs * epochMs)}: ${checked} of ${countOf(live, 'live sector')}.`;
	return behind === 0 ? text : `${text} The pre-check is behind by ${countOf(behind, 'sector')}.`;
}

export function renderLocations(miner: string, sectors: readonly SectorLocation[]): string {
	const nowhere = { node: '-', path: null, problem: 'no holder' };
	const rows = sectors.flatMap((one) =>
		(one.holders.length > 0 ? one.holders : [nowhere]).map((holder) => ({ ...one, ...holder })),
	);
	const columns: readonly Column<(typeof rows)[number]>[] = [
		textColumn('Miner', () => miner),
		numberColumn('Sector', (row) => row.sector),
		textColumn('State', (row) => (row.state === 'unknown' ? 'not on chain' : row.state)),
		numberColumn('Deadline', (row) => row.deadline),
		numberColumn('Partition', (row) => row.partition),
		numberColumn('Copies', (row) => row.copies),
		textColumn('Node', (row) => row.node),
		textColumn('Path', (row) => row.path ?? '-'),
		textColumn('Status', (row) => statusCell(row.problem)),
	];
	return renderTable(columns, rows);
}

export function renderSelection(
	{ miner, sectorSize }: MinerSummary,
	filter: SectorFilter,
	count: number,
	rows: readonly SelectedSectors[],
): string {
	const what =
		typeof filter === 'string'
			? { 'no-holder': 'without a usable copy', 'one-holder': 'with only one copy' }[filter]
			: `lost if ${filter.lose} dies`;
	const head = `${miner}: ${countOf(count, 'sector')} (${powerText(count * sectorSize)}) ${what}`;
	const columns: readonly Column<SelectedSectors>[] = [
		numberColumn('Deadline', (row) => row.deadline),
		numberColumn('Count', (row) => row.count),
		textColumn('Sectors', (row) => rangesText(row.sectors, row.count)),
	];
	return count === 0 ? head : `${head}\n\n${renderTable(columns, rows)}`;
}

export function renderCheck(
	{ miner, deadline, checked, good, bad, sectors }: CheckReport,
	kind: 'live' | 'faulty',
): string {
	if (checked === 0) return `Deadline ${deadline} of ${miner} has no ${kind} sectors.`;
	const foot = `Deadline ${deadline} of ${miner}: ${countOf(checked, 'sector')} checked, ${good} good, ${bad} bad.`;
	return sectors.length === 0 ? foot : `${renderCheckedSectors(sectors)}\n\n${foot}`;
}

/** One row per failed copy. */
export function renderCheckedSectors(sectors: readonly CheckedSector[]): string {
	const rows = sectors.flatMap((one) =>
		(one.problems.length > 0 ? one.problems : [undefined]).map((problem) => ({ ...one, problem })),
	);
	const columns: readonly Column<(typeof rows)[number]>[] = [
		numberColumn('Partition', (row) => row.partition),
		numberColumn('Sector', (row) => row.sector),
		textColumn('On chain', (row) => (row.faulty ? 'faulty' : 'live')),
		textColumn('Status', ({ status, problem }) =>
			status === 'bad' ? { text: status, style: 'red' } : problem ? 'good elsewhere' : status,
		),
		textColumn('Node', ({ problem }) => problem?.node ?? '-'),
		textColumn('Path', ({ problem }) => problem?.path ?? '-'),
		textColumn('Cause', ({ problem }) => (problem ? `${problem.cause}: ${problem.detail}` : '-')),
	];
	return renderTable(columns, rows);
}

/**
 * The tables of `sectors` and `check`. `sectors` has three views:
 * - the coverage, by default: how many copies the live sectors have, and on which paths
 * - the locations of the sectors that the operator has named
 * - a selection: the sectors that match a filter, such as --no-holder
 *
 * The functions named `Fleet` sum up several miners. A holder is a storage node that has a copy of a sector.
 */

import {
	type CheckedSector,
	type CheckReport,
	type FleetPath,
	fleetPaths,
	type MinerSummary,
	type PathSummary,
	rangesText,
	type SectorFilter,
	type SectorLocation,
	type SelectedSectors,
	sectorsLostWithMachine,
} from '../../node/entry/reports.ts';
import { coarseDuration, countOf, powerText } from '../../text/format.ts';
import { minersText } from '../../text/lists.ts';
import { firstRows, fleetText, minerText } from './deadlines.ts';
import { DETAIL_HINT, groupRows, namesOf, total } from './fleet.ts';
import { type Cell, type Column, numberColumn, renderTable, textColumn } from './table.ts';

/** A miner's sectors that match a filter. */
export interface Selection {
	readonly miner: string;
	readonly count: number;
	readonly powerBytes: number;
	readonly deadlines: readonly SelectedSectors[];
}

const statusCell = (problem: string | null): Cell | string =>
	problem === null ? 'ok' : { text: problem, style: 'red' };

export function renderCoverage(summary: MinerSummary, epochMs: number): string {
	const { live, noHolder, lostWith, alsoLostWithMachine, sectorSize, paths } = summary;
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
		copiesText([summary]),
		...Object.keys({ ...lostWith, ...alsoLostWithMachine }).map((node) => {
			const count = sectorsLostWithMachine(summary, node);
			return `Lost if ${node} dies: ${countOf(count, 'sector')} (${powerText(count * sectorSize)}).`;
		}),
		precheckText(summary, epochMs),
		'',
		paths.length === 0 ? noPaths : renderTable(columns, paths),
	].join('\n');
}

/** The paths that have a problem, and one row for each storage node. */
export function renderFleetCoverage(miners: readonly MinerSummary[]): string {
	const paths = fleetPaths(miners);
	const pathColumns: readonly Column<FleetPath>[] = [
		textColumn('Node', (row) => row.node),
		textColumn('Path', (row) => row.path ?? '-'),
		numberColumn('Sectors', (row) => row.sectors),
		textColumn('Miners', (row) => minersText(row.miners) || '-'),
		textColumn('Status', (row) => statusCell(row.problem)),
	];
	const nodes = groupRows(paths, ({ node }) => node);
	const nodeColumns: readonly Column<(typeof nodes)[number]>[] = [
		textColumn('Node', ([{ node }]) => node),
		numberColumn('Paths in use', (rows) => rows.length),
		numberColumn('Unavailable', (rows) => rows.filter(({ problem }) => problem !== null).length),
		numberColumn('Sectors', (rows) => total(rows, ({ sectors }) => sectors)),
		numberColumn('Lost if it dies', ([{ node }]) => total(miners, (miner) => sectorsLostWithMachine(miner, node))),
		numberColumn('Slowest read ms', (rows) =>
			rounded(Math.max(...rows.map(({ speed }) => speed?.readMs ?? 0)) || undefined),
		),
	];
	const unchecked = miners.filter(({ live, precheck }) => live > 0 && precheck === undefined);
	const behind = miners.filter(({ precheck }) => precheck?.behind);
	const checked = total(miners, (miner) => miner.precheck?.checked ?? 0);
	const sectors = total(miners, ({ live }) => live);
	const precheck = [`Pre-checked recently: ${checked} of ${countOf(sectors, 'live sector')}.`];
	if (behind.length > 0) precheck.push(`The pre-check is behind for ${namesOf(behind)}.`);
	if (unchecked.length > 0) precheck.push(`No recent pre-check is known for ${namesOf(unchecked)}.`);
	const unavailable = paths.filter(({ problem }) => problem !== null);
	return [
		fleetText(miners),
		copiesText(miners),
		precheck.join(' '),
		'',
		...firstRows('Unavailable paths', pathColumns, unavailable),
		...firstRows('Storage nodes', nodeColumns, nodes),
		DETAIL_HINT,
	].join('\n');
}

function copiesText(miners: readonly MinerSummary[]): string {
	const none = total(miners, ({ noHolder }) => noHolder);
	const one = total(miners, ({ oneHolder }) => oneHolder);
	const several = total(miners, ({ live }) => live) - none - one;
	return `Usable copies: ${none} with none (--no-holder), ${one} with one (--one-holder), ${several} with several.`;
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

export function renderLocations(sectors: readonly (SectorLocation & { readonly miner: string })[]): string {
	const nowhere = { node: '-', path: null, problem: 'on no storage node' };
	const rows = sectors.flatMap((one) =>
		(one.holders.length > 0 ? one.holders : [nowhere]).map((holder) => ({ ...one, ...holder })),
	);
	const columns: readonly Column<(typeof rows)[number]>[] = [
		textColumn('Miner', (row) => row.miner),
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

/** One row for each miner that has such sectors, the most power first. */
export function renderFleetSelection(miners: readonly Selection[], filter: SectorFilter): string {
	const rows = miners.filter(({ count }) => count > 0).sort((a, b) => b.powerBytes - a.powerBytes);
	const sectors = total(rows, ({ count }) => count);
	const power = powerText(total(rows, (row) => row.powerBytes));
	const head = `${countOf(miners.length, 'miner')}: ${countOf(sectors, 'sector')} (${power}) ${filterText(filter)}`;
	const columns: readonly Column<Selection>[] = [
		textColumn('Miner', (row) => row.miner),
		numberColumn('Sectors', (row) => row.count),
		numberColumn('Power', (row) => powerText(row.powerBytes)),
		textColumn('Deadlines', (row) => rangesText(row.deadlines.map(({ deadline }) => deadline))),
	];
	return rows.length === 0 ? head : [head, '', ...firstRows('Miners', columns, rows), DETAIL_HINT].join('\n');
}

function filterText(filter: SectorFilter): string {
	if (typeof filter !== 'string') return `lost if ${filter.lose} dies`;
	return filter === 'no-holder' ? 'without a usable copy' : 'with only one copy';
}

export function renderSelection(
	{ miner, count, powerBytes, deadlines: rows }: Selection,
	filter: SectorFilter,
): string {
	const head = `${miner}: ${countOf(count, 'sector')} (${powerText(powerBytes)}) ${filterText(filter)}`;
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
		textColumn('Status', ({ status, problem }) => {
			if (status === 'bad') return { text: status, style: 'red' };
			return problem ? 'good elsewhere' : status;
		}),
		textColumn('Node', ({ problem }) => problem?.node ?? '-'),
		textColumn('Path', ({ problem }) => problem?.path ?? '-'),
		textColumn('Cause', ({ problem }) => (problem ? `${problem.cause}: ${problem.detail}` : '-')),
	];
	return renderTable(columns, rows);
}

/**
 * The tables and the CSV of `poster-node blocks`. The first table has a row for each WinningPoSt request. The second
 * compares each miner's blocks with the number that it could expect.
 */

import {
	type BlockRow,
	type BlocksReport,
	causeText,
	type MinerBlocks,
	perChallenge,
} from '../../node/entry/reports.ts';
import { countOf, duration } from '../../text/format.ts';
import { safeText } from '../../text/safe-text.ts';
import { type CsvColumns, renderCsv } from './csv.ts';
import { dateText } from './date.ts';
import { namesOf } from './fleet.ts';
import { type Column, numberColumn, renderTable, textColumn } from './table.ts';

const OUTCOME_STYLE = { included: 'green', lost: 'red', unknown: 'yellow', test: 'dim' } as const;
const time = (ms: number | null): string => (ms === null ? '-' : duration(ms));

const columns: readonly Column<BlockRow>[] = [
	textColumn('Time (UTC)', ({ wallMs }) => dateText(wallMs).slice(5, -3)),
	textColumn('Miner', ({ miner }) => miner),
	numberColumn('Epoch', ({ epoch }) => epoch),
	textColumn('Block', ({ outcome }) => ({ text: outcome, style: OUTCOME_STYLE[outcome] })),
	numberColumn('Read', ({ readMs }) => time(readMs)),
	numberColumn('Proof', ({ proofMs }) => time(proofMs)),
	numberColumn('Total', ({ totalMs }) => time(totalMs)),
	numberColumn('Margin', ({ marginMs }) => time(marginMs)),
	textColumn('Prover', ({ prover, error }) => (error === null ? (prover ?? '-') : { text: error.code, style: 'red' })),
	textColumn('Disk', diskText),
];

const minerColumns: readonly Column<MinerBlocks>[] = [
	textColumn('Miner', ({ miner }) => miner),
	numberColumn('Included', ({ included }) => included),
	numberColumn('Lost', ({ lost }) => lost),
	numberColumn('Unknown', ({ unknown }) => unknown),
	numberColumn('On chain', ({ onChain }) => onChain),
	numberColumn('Expected', ({ expected }) => expected?.toFixed(1) ?? '-'),
];

const csvColumns: CsvColumns<BlockRow> = {
	time: ({ wallMs }) => new Date(wallMs).toISOString(),
	miner: (row) => row.miner,
	epoch: (row) => row.epoch,
	outcome: (row) => row.outcome,
	cause: (row) => row.cause,
	error: (row) => row.error?.code,
	source: (row) => row.source,
	node: (row) => row.node,
	sector: (row) => row.sector,
	storage: (row) => row.storage,
	path: (row) => row.path,
	prover: (row) => row.prover,
	read_ms: (row) => row.readMs,
	proof_ms: (row) => row.proofMs,
	total_ms: (row) => row.totalMs,
	margin_ms: (row) => row.marginMs,
};

export function blocksCsv({ rows }: BlocksReport): string {
	return renderCsv(csvColumns, rows);
}

export function renderBlocks({ sinceWallMs, untilWallMs, miners, requests, rows }: BlocksReport): string {
	const lost = perChallenge(rows).filter(({ outcome }) => outcome === 'lost');
	// Of several miners, show only those that have won a block or should have.
	const isShown = (one: MinerBlocks): boolean => miners.length === 1 || hasWins(one) || (one.expected ?? 0) >= 1;
	const { shown = [], quiet = [] } = Object.groupBy(miners, (one) => (isShown(one) ? 'shown' : 'quiet'));
	const belowExpected = miners.filter(({ tooFew }) => tooFew);
	const notes = [
		quiet.length > 0 && `Not shown: ${countOf(quiet.length, 'miner')} with no known win and no expected block.`,
		belowExpected.length > 0 &&
			`Bad luck does not explain so few blocks of ${namesOf(belowExpected)}. Check the block producer's log.`,
		...miners.flatMap(({ miner, ineligibleReason: why }) =>
			why === null ? [] : `Warning: ${miner} is not eligible for blocks. ${safeText(why)}`,
		),
		miners.some(({ expected }) => expected === null) &&
			'Inclusion and the expected number need a chain node. Watch mode gives them with a read-only token.',
		miners.some(({ unknown }) => unknown > 0) &&
			'A request is unknown until a chain node has checked it, a few epochs later. It may be a test by the block producer.',
		rows.length < requests && `The table shows the newest ${rows.length}. For more, use --limit or --csv.`,
	];
	const period = `from ${dateText(sinceWallMs).slice(0, -3)} to ${dateText(untilWallMs).slice(0, -3)} UTC`;
	return [
		rows.length === 0 ? '' : renderTable(columns, rows),
		lost.map((row) => `${row.miner} lost epoch ${row.epoch}. ${safeText(causeText(row))}`).join('\n'),
		`${countOf(requests, 'WinningPoSt request')} ${period}.`,
		shown.length === 0 ? '' : renderTable(minerColumns, shown),
		notes.filter(Boolean).join('\n'),
	]
		.filter(Boolean)
		.join('\n\n');
}

function hasWins({ included, lost, unknown, onChain }: MinerBlocks): boolean {
	return [included, lost, unknown, onChain].some(Boolean);
}

function diskText({ readMs, storage, path, source }: BlockRow): string {
	if (storage === null) return readMs === null ? '-' : `read through ${source}`;
	return path === null ? storage : `${storage}:${path}`;
}

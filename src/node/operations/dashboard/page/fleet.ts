/** A sortable table of all miners. A row opens the miner's verdict, deadlines and storage. */
import { html } from 'htm/preact';
import type { ComponentChildren, VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { FleetPath, Snapshot } from '../api.ts';
import { LEGEND, timeline } from './deadlines.ts';
import { duration, number, size } from './format.ts';
import { copies, pathTable } from './machines.ts';
import { daysText, minerFacts, modeTitle, type ShownVerdict, stateText, verdictTag } from './miners.ts';
import { card, cell, pollNote, tag, tally, useFirst, useFolded } from './parts.ts';
import { usePoll } from './poll.ts';
import { legend } from './strip.ts';

interface Row {
	readonly verdict: ShownVerdict;
	readonly summary: Snapshot['miners'][number] | undefined;
	readonly mode: Snapshot['modes'][number] | undefined;
	readonly daysLeft: number | undefined;
}

interface Column {
	/** A row without a value comes last in both directions. */
	readonly value: (row: Row) => number | string | undefined;
	readonly cell: (row: Row) => ComponentChildren;
	/** The first click puts the largest value first. */
	readonly isDescending?: true;
}

const REFRESH_MS = 3_000;
const WORST_FIRST = ['at-risk', 'unknown', 'safe'];

function numberColumn(value: (row: Row) => number | undefined, show: (value: number) => ComponentChildren): Column {
	return { value, cell: (row) => (value(row) === undefined ? null : show(value(row) as number)) };
}

/** A count that is highlighted unless it is 0. */
function problemColumn(tone: string, value: (row: Row) => number | undefined): Column {
	return { ...numberColumn(value, (count) => (count === 0 ? '0' : tag(tone, number(count)))), isDescending: true };
}

const COLUMNS = {
	Miner: { value: ({ verdict }) => Number(verdict.miner.slice(2)), cell: ({ verdict }) => verdict.miner },
	// A miner without sectors needs no attention. Of equal states, one with an alarm comes first.
	Verdict: {
		value: ({ verdict: { state, cause, alarms } }) =>
			2 * WORST_FIRST.indexOf(cause === 'no-sectors' ? 'safe' : state) + Number(alarms === 0),
		cell: ({ verdict }) => verdictTag(verdict),
	},
	'Time to repair': numberColumn(
		({ verdict }) => verdict.leftMs ?? undefined,
		(ms) => (ms === 0 ? 'none' : duration(ms)),
	),
	Alarms: problemColumn('warning', ({ verdict }) => verdict.alarms),
	Mode: {
		value: ({ mode }) => mode?.name,
		cell: ({ mode }) => mode && html`<span class="note">${modeTitle(mode)}</span>`,
	},
	'Raw power': {
		...numberColumn(({ summary }) => summary && summary.active * summary.sectorSize, size),
		isDescending: true,
	},
	'At risk': problemColumn('critical', ({ summary }) => summary?.atRisk),
	Faulty: problemColumn('critical', ({ summary }) => summary?.faulty),
	'Proving starts': numberColumn(
		({ summary }) => summary?.next?.startsInMs,
		(ms) => (ms === 0 ? 'started' : `in ${duration(ms)}`),
	),
	'Sender pays for': numberColumn(({ daysLeft }) => daysLeft, daysText),
} satisfies Record<string, Column>;
type Title = keyof typeof COLUMNS;

export function Fleet(snapshot: Snapshot): VNode | null {
	const [order, setOrder] = useState<{ by: Title; sign: number }>({ by: 'Verdict', sign: 1 });
	const [openMiner, setOpenMiner] = useState<string | null>(null);
	// In any order, the miners at risk come first.
	const atRisk = ({ verdict }: Row): number => Number(verdict.state === 'at-risk');
	const sorted = rowsOf(snapshot).sort(
		(a, b) =>
			atRisk(b) - atRisk(a) ||
			compare(order.by, order.sign, a, b) ||
			compare('Time to repair', 1, a, b) ||
			compare('Miner', 1, a, b),
	);
	const [shown, more] = useFolded(
		sorted,
		({ verdict }) => needsAttention(verdict) || verdict.miner === openMiner,
		({ verdict, mode }) => verdict.alarms > 0 || mode?.note !== undefined,
	);
	if (sorted.length < 2) return null;
	const columns = Object.entries(COLUMNS) as [Title, Column][];
	const sortDirection = order.sign > 0 ? 'ascending' : 'descending';
	const heads = columns.map(([by, { isDescending }]) => {
		const isSortedBy = by === order.by;
		const direction = isSortedBy ? sortDirection : undefined;
		const firstSign = isDescending ? -1 : 1;
		const sign = isSortedBy ? -order.sign : firstSign;
		return html`<th scope="col" aria-sort=${direction}><button class="plain" onClick=${() => setOrder({ by, sign })}>${by}</button></th>`;
	});
	const rows = shown.flatMap((row) => {
		const { miner } = row.verdict;
		const isOpen = miner === openMiner;
		const line = html`<tr key=${miner}>
			<td><button class="plain" aria-expanded=${isOpen} onClick=${() => setOpenMiner(isOpen ? null : miner)}>${miner}</button></td>
			${columns.slice(1).map(([title, column]) => cell(title, column.cell(row)))}
		</tr>`;
		if (!isOpen) return line;
		return [line, html`<tr key="detail"><td colspan=${columns.length}>${detail(row, snapshot)}</td></tr>`];
	});
	const table = html`<div class="scroll fleet" tabindex="0" role="group" aria-label="Fleet table"><table>
		<thead><tr>${heads}</tr></thead><tbody>${rows}</tbody>
	</table></div>`;
	const counts = tally(sorted.map(({ verdict }) => stateText(verdict)));
	return card('Miners', sorted[0]?.verdict.isOld ? `Last seen: ${counts}` : counts, [rows.length > 0 && table, more]);
}

function needsAttention({ state, cause, despite }: ShownVerdict): boolean {
	return despite !== undefined || (state !== 'safe' && cause !== 'no-sectors');
}

function rowsOf({ verdicts, miners, modes, funds }: Snapshot): Row[] {
	return verdicts.map((verdict) => {
		const isThisMiner = ({ miner }: { readonly miner: string }): boolean => miner === verdict.miner;
		return {
			verdict,
			summary: miners.find(isThisMiner),
			mode: modes.find(isThisMiner),
			daysLeft: funds.find(isThisMiner)?.daysLeft ?? undefined,
		};
	});
}

function compare(title: Title, sign: number, a: Row, b: Row): number {
	const first = COLUMNS[title].value(a);
	const second = COLUMNS[title].value(b);
	if (first === undefined || second === undefined) return Number(first === undefined) - Number(second === undefined);
	return sign * (Number(first > second) - Number(first < second));
}

function detail({ verdict, summary }: Row, snapshot: Snapshot): VNode {
	return html`<section class="opened" aria-label=${verdict.miner}>
		${minerFacts(verdict, snapshot)}
		${summary && html`<${Sectors} key=${summary.minerId} id=${summary.minerId} ...${snapshot} />`}
	</section>`;
}

function Sectors({ id, ...snapshot }: Snapshot & { id: number }): VNode | null {
	const polled = usePoll(`api/miner/${id}`, REFRESH_MS);
	const { data: miner } = polled;
	const [paths, more] = useFirst<FleetPath>(miner?.paths ?? [], 4, ({ problem }) => problem !== null);
	if (miner === undefined) return pollNote(polled);
	return html`${pollNote(polled)}${timeline(miner, snapshot)}
		<div class="aside">${legend(LEGEND)}</div>
		${copies([miner])}${pathTable(paths, [miner], snapshot.nodes)}${more}`;
}

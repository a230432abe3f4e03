/** The text of `poster-node bans`. */

import type { BanRow } from '../../node/entry/reports.ts';
import { duration } from '../../text/format.ts';
import { type Column, numberColumn, renderTable, textColumn } from './table.ts';

const columns: readonly Column<BanRow>[] = [
	textColumn('Name', ({ name }) => name),
	textColumn('Reason', ({ reason }) => reason),
	numberColumn('Left', ({ leftMs }) => duration(leftMs)),
	numberColumn('In a row', ({ times }) => times),
	textColumn('Peer id', ({ id }) => id),
];

export function renderBans(bans: readonly BanRow[]): string {
	return bans.length === 0 ? 'No peers are banned.' : renderTable(columns, bans);
}

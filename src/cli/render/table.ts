/** Borderless text tables. Colors appear only if stdout supports them. */
import { styleText } from 'node:util';
import { safeText } from '../../text/safe-text.ts';
import { cutTo, padding, widthOf } from './width.ts';

type Style = Parameters<typeof styleText>[0];

export interface Cell {
	readonly text: string;
	readonly style?: Style | undefined;
}

export interface Column<Row> {
	readonly title: string;
	readonly align: 'left' | 'right';
	readonly cell: (row: Row) => Cell | string;
}

export function textColumn<Row>(title: string, cell: Column<Row>['cell']): Column<Row> {
	return { title, align: 'left', cell };
}

/** For counts, sizes and durations. An unknown value is shown as a dash. */
export function numberColumn<Row>(title: string, value: (row: Row) => number | string | null | undefined): Column<Row> {
	return { title, align: 'right', cell: (row) => String(value(row) ?? '-') };
}

const GAP = '  ';

/**
 * Returns lines without a trailing newline. `maxWidth` truncates the last column, or drops it if its title does not
 * fit, because a wrapped line would break `--watch`.
 */
export function renderTable<Row>(columns: readonly Column<Row>[], rows: readonly Row[], maxWidth = Infinity): string {
	const cells = rows.map((row) => columns.map((column) => toCell(column.cell(row))));
	const widths = columns.map(({ title }, i) =>
		cells.reduce((width, line) => Math.max(width, widthOf(line[i]?.text ?? '')), title.length),
	);
	const last = columns.length - 1;
	const usedWidth = widths.slice(0, last).reduce((sum, width) => sum + width + GAP.length, 0);
	const roomForLast = maxWidth - usedWidth;
	if (last > 0 && roomForLast < (columns[last]?.title.length ?? 0)) return renderTable(columns.slice(0, last), rows);
	widths[last] = Math.min(widths[last] as number, roomForLast);
	const cellText = ({ text, style }: Cell, i: number): string => {
		const padded = pad(text, widths[i] as number, columns[i]?.align === 'right', i === last);
		return style === undefined ? padded : styleText(style, padded);
	};
	const head = columns.map(({ title }): Cell => ({ text: title, style: 'bold' }));
	return [head, ...cells].map((line) => line.map(cellText).join(GAP)).join('\n');
}

/** Any cell may hold text from a peer. */
function toCell(cell: Cell | string): Cell {
	return typeof cell === 'string' ? { text: safeText(cell) } : { ...cell, text: safeText(cell.text) };
}

function pad(text: string, width: number, toRight: boolean, isLast: boolean): string {
	if (widthOf(text) > width) return `${cutTo(text, width - 1)}…`;
	if (toRight) return padding(text, width) + text;
	return isLast ? text : text + padding(text, width);
}

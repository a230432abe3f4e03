/** Borderless text tables. Colors appear only if stdout supports them. */
import { styleText } from 'node:util';
import { safeText } from '../../text/safe-text.ts';
import { padding, widthOf } from './width.ts';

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
const NEXT_LINE_INDENT = '    ';

/**
 * Returns lines without a trailing newline. Nothing is cut: if the table is wider than the terminal, the titles and
 * each row continue on an indented line. `maxWidth` is 0 or undefined for a pipe, which gets one line per row.
 */
export function renderTable<Row>(
	columns: readonly Column<Row>[],
	rows: readonly Row[],
	maxWidth: number | undefined = process.stdout.columns,
): string {
	const cells = rows.map((row) => columns.map((column) => toCell(column.cell(row))));
	const widths = columns.map(({ title }, i) =>
		cells.reduce((width, line) => Math.max(width, widthOf(line[i]?.text ?? '')), title.length),
	);
	const separators = separatorsOf(widths, maxWidth || Infinity);
	const cellText = ({ text, style }: Cell, i: number): string => {
		const spaces = padding(text, widths[i] as number);
		const endsLine = separators[i + 1] !== GAP;
		const padded = columns[i]?.align === 'right' ? spaces + text : text + (endsLine ? '' : spaces);
		return separators[i] + (style === undefined ? padded : styleText(style, padded));
	};
	const head = columns.map(({ title }): Cell => ({ text: title, style: 'bold' }));
	return [head, ...cells].map((line) => line.map(cellText).join('')).join('\n');
}

/** What precedes each column: a gap, or a new line if the column does not fit on the current one. */
function separatorsOf(widths: readonly number[], maxWidth: number): string[] {
	let used = 0;
	return widths.map((width, i) => {
		const gap = i === 0 ? '' : GAP;
		const fits = i === 0 || used + gap.length + width <= maxWidth;
		used = (fits ? used + gap.length : NEXT_LINE_INDENT.length) + width;
		return fits ? gap : `\n${NEXT_LINE_INDENT}`;
	});
}

/** Any cell may hold text from a peer. */
function toCell(cell: Cell | string): Cell {
	return typeof cell === 'string' ? { text: safeText(cell) } : { ...cell, text: safeText(cell.text) };
}

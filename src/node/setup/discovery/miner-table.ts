/**
 * Reads the miners' column of a table: CSV, TSV, Markdown, wiki markup or aligned columns.
 *
 * miner-list.ts tries this first. The format is unknown, so the text is split with each delimiter in turn. The first
 * result whose header has a title such as "Miner" wins, or else the first with any header. A row that could be read in
 * two ways is refused with its line number, so that no miner is silently dropped or invented.
 */
import { parse } from 'csv-parse/sync';
import type { ActorId } from '../../../domain/ids.ts';
import {
	COMMENT,
	hasAddress,
	isComment,
	isMinerTitle,
	isNumber,
	itemsOf,
	minerAt,
	minerDetector,
	plainText,
	refusal,
} from './miner-items.ts';

interface Row {
	/** Its line number, from 1. */
	readonly number: number;
	/** Without the empty cells at the end. */
	readonly cells: readonly string[];
	/** The number of all cells. */
	readonly width: number;
	/** The row starts like a comment. A quoted cell does not. */
	readonly isCommented: boolean;
	/** A quote opens in this row and never closes. */
	readonly isBroken?: boolean;
}

interface Table {
	readonly header: Row;
	readonly rows: readonly Row[];
}

const ALIGNED = '  ';
const DELIMITERS = ['\t', '|', ';', ',', '，', ALIGNED];
/** Columns of other actors, whose ids look like those of miners. */
const OTHER_ACTOR = /owner|worker|control|beneficiary|sender|wallet|client|所有者|钱包|受益/i;
const TOTAL = /^((grand |sub)?totals?|sum|合计|总计):?$/i;

/** Returns undefined if the text is no table. Throws `bad-value`. */
export function readMinerTable(text: string): readonly ActorId[] | undefined {
	const tables = DELIMITERS.flatMap((delimiter) => findTable(rowsOf(text, delimiter)) ?? []);
	const table = tables.find(({ header }) => header.cells.some(isMinerTitle)) ?? tables[0];
	if (table === undefined) return undefined;
	const broken = table.rows.find(({ isBroken }) => isBroken);
	if (broken !== undefined) throw refusal(broken, 'a quote is never closed');
	const column = minerColumn(table);
	const hasAddresses = table.rows.some(({ cells }) => hasAddress(cells[column] ?? ''));
	return table.rows.flatMap((row) => readRow(row, table.header, column, hasAddresses));
}

/** Leaves out empty rows and the rules between rows. */
function rowsOf(text: string, delimiter: string): readonly Row[] {
	const source = normalizeDelimiters(text, delimiter);
	const lines = source.split('\n');
	const rows: Row[] = [];
	let nextLine = 1;
	const rowAt = (number: number, record: readonly string[]): Row => {
		const cells = record.map(plainText);
		const isCommented = isComment(lines[number - 1]?.trim() ?? '');
		const filled = cells.slice(0, cells.findLastIndex((cell) => cell !== '') + 1);
		return { number, cells: filled, width: cells.length, isCommented };
	};
	parse(source, {
		delimiter,
		record_delimiter: '\n',
		ltrim: true,
		relax_quotes: true,
		relax_column_count: true,
		skip_records_with_error: true,
		on_record: (record: string[], { lines: last }) => {
			rows.push(rowAt(nextLine, record));
			nextLine = last + 1;
			return null;
		},
		on_skip: () => void rows.push({ ...rowAt(nextLine, lines[nextLine - 1]?.split(delimiter) ?? []), isBroken: true }),
	});
	return rows.filter(({ cells, isBroken }) => isBroken || /[\p{L}\d]/u.test(cells.join('').replace(/^```.*/, '')));
}

/** Gives all gaps between cells the same form, so that a CSV parser can split the text. */
function normalizeDelimiters(text: string, delimiter: string): string {
	if (delimiter === ALIGNED) return text.replace(/^ +/gm, '').replace(/ {2,}/g, ALIGNED);
	if (delimiter !== '|') return text;
	// Jira doubles the bars of a header. MediaWiki doubles those between cells, and writes `!` in a header.
	const doubled = /^\{\|/m.test(text) ? /^[!|].*/gm : /^\|\|.*\|\|\s*$/gm;
	return text.replace(doubled, (line) => line.replace(/\|\||!!|^!/g, '|')).replaceAll('│', '|');
}

/** The header is above the first miner. Rows above the header are titles. */
function findTable(all: readonly Row[]): Table | undefined {
	const uncommented = all.filter(({ isCommented }) => !isCommented);
	const isMiner = minerDetector(uncommented.flatMap(({ cells }) => cells));
	const firstDataRow = uncommented.find(({ cells, isBroken }) => isBroken || cells.some(isMiner));
	const above = all.filter(({ number, cells }) => number < (firstDataRow?.number ?? 0) && cells.length > 1);
	const titledRow = above.findLast(({ cells }) => cells.some(isMinerTitle) && !cells.some(isMiner));
	// A comment, or a sentence that introduces the list, can contain the delimiter too. But a first cell of just `#` is
	// the title of the row numbers.
	const isProse = ({ cells, isCommented }: Row): boolean => isCommented || cells.at(-1)?.endsWith(':') === true;
	const header = titledRow ?? above.findLast((row) => row.cells[0] === '#' || !isProse(row));
	const rows = all.filter(({ number }) => number > (header?.number ?? 0));
	const hasColumns = rows.some(({ cells, isCommented, isBroken }) => isBroken || (cells.length > 1 && !isCommented));
	return header && hasColumns ? { header, rows } : undefined;
}

/**
 * Prefers a column that has both a title such as "Miner" and addresses. Next comes one with such a title and plain
 * numbers, or one with addresses under another title, and last one with only the title. Throws if two are equally good.
 */
function minerColumn({ header, rows }: Table): number {
	const columns = header.cells.map((title, index) => {
		const cells = rows.map((row) => row.cells[index] ?? '');
		const hasAddresses = cells.some((cell) => /^\W*[ft]0\d/i.test(cell));
		const hasNumbers = cells.some((cell) => /^\d/.test(cell));
		return { index, title, hasTitle: isMinerTitle(title), hasAddresses, hasNumbers };
	});
	const certain = columns.filter(({ hasTitle, hasAddresses }) => hasTitle && hasAddresses);
	const possible = columns.filter(({ title, hasTitle, hasAddresses, hasNumbers }) =>
		hasTitle ? hasNumbers : hasAddresses && !OTHER_ACTOR.test(title),
	);
	const titled = columns.filter(({ hasTitle }) => hasTitle);
	const [found, other] = [certain, possible, titled].find((some) => some.length > 0) ?? [];
	if (found === undefined) throw refusal(header, 'no column holds the miners; give their column the title "Miner"');
	if (other === undefined) return found.index;
	throw refusal(
		header,
		`columns ${found.index + 1} and ${other.index + 1} could both hold the miners; delete one of them`,
	);
}

/**
 * Skips totals, repeated headers and comments. `hasAddresses` says that the column has addresses, not plain numbers.
 */
function readRow(row: Row, header: Row, column: number, hasAddresses: boolean): readonly ActorId[] {
	const { cells } = row;
	const line = { number: row.number, text: cells[column] ?? '' };
	const isTotal = cells.some((cell) => TOTAL.test(cell)) && !cells.some(hasAddress);
	if (isTotal || cells.join() === header.cells.join()) return [];
	if (row.isCommented) {
		if (column === 0 || !(hasAddress(line.text) || isNumber(line.text))) return [];
		throw refusal(row, 'this could be a comment or a row; delete the line, or put its first cell in quotes');
	}
	// An unquoted delimiter or a missing cell moves another value into the column. Only an address is safe from that.
	const extra = cells.slice(header.cells.length);
	if (extra.some(hasAddress) || (!hasAddresses && row.width !== header.width)) {
		throw refusal(row, `the cells do not match the header in line ${header.number}; check the separators and quotes`);
	}
	const items = itemsOf(line, line.text.replace(COMMENT, ''));
	if (items.length === 0) throw refusal(row, `column ${column + 1} has no miner; add it, or delete the line`);
	const number = hasAddresses ? items.find(isNumber) : undefined;
	if (number !== undefined) throw refusal(row, `${number} is among addresses; if it is a miner, write f0${number}`);
	return items.map((item) => minerAt(line, item));
}

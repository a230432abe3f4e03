/** CSV with the quoting of RFC 4180, one line per row. */
import { safeText } from '../../text/safe-text.ts';

export type CsvColumns<Row> = Readonly<Record<string, (row: Row) => string | number | null | undefined>>;

const PLAIN = /^\w[\w.:-]*$/;
/** A spreadsheet evaluates a cell that starts like this. In some locales a semicolon starts a new cell. */
const FORMULA = /(^|;)(?=[\s"]*[=+\-@＝＋－＠])/g;

export function renderCsv<Row>(columns: CsvColumns<Row>, rows: readonly Row[]): string {
	const cells = Object.values(columns);
	const line = (row: Row): string => cells.map((cell) => field(cell(row))).join();
	return [Object.keys(columns).join(), ...rows.map(line)].join('\n');
}

function field(value: string | number | null | undefined): string | number {
	if (typeof value !== 'string' || PLAIN.test(value)) return value ?? '';
	return `"${safeText(value).replace(FORMULA, "$1'").replaceAll('"', '""')}"`;
}

/** How a report chooses its miners, and how it stays short when there are many. */
import { minerAddress } from '../../codec/chain/address.ts';
import { PosterError } from '../../domain/errors.ts';
import type { ActorId } from '../../domain/ids.ts';
import { compareNames } from '../../text/format.ts';
import { listText, minersText } from '../../text/lists.ts';

/** The flags `--miner` and `--all`. An empty list stands for `--miner all`. */
export interface Scope {
	readonly miner?: readonly ActorId[];
	readonly all?: boolean;
}

interface OfMiner {
	readonly miner: string;
}

export const DETAIL_HINT = 'Add --miner ID for the details of a miner, or --all for everything.';

/** True if the report sums up its miners: there are several, and no flag asks for their details. */
export function isBrief({ miner, all }: Scope, miners: number): boolean {
	return miner === undefined && !all && miners > 1;
}

/** The rows of the chosen miners. */
export function inScope<Row extends OfMiner>(rows: readonly Row[], { miner = [] }: Scope): readonly Row[] {
	const wanted = new Set(miner.map(minerAddress));
	return wanted.size === 0 ? rows : rows.filter((row) => wanted.has(row.miner));
}

/** `rosterRows` has a row for each miner in the roster. Throws `unknown-miner`. */
export function requireMiners(rosterRows: readonly OfMiner[], { miner = [] }: Scope): void {
	const addresses = rosterRows.map((row) => row.miner);
	const unknown = miner.map(minerAddress).filter((address) => !addresses.includes(address));
	if (unknown.length === 0) return;
	throw new PosterError('unknown-miner', `the roster has no miner ${minersText(unknown)}`, {
		advice: `Its miners are: ${addresses.join(', ')}`,
	});
}

export function namesOf(rows: readonly OfMiner[]): string {
	return minersText([...new Set(rows.map(({ miner }) => miner))]);
}

export function nodesText(names: readonly string[]): string {
	return listText([...new Set(names)].sort(compareNames), 'nodes');
}

export function total<Row>(rows: readonly Row[], of: (row: Row) => number): number {
	return rows.reduce((sum, row) => sum + of(row), 0);
}

/** Rows with the same key form a group, in the order of their first rows. */
export function groupRows<Row>(rows: readonly Row[], keyOf: (row: Row) => unknown): [Row, ...Row[]][] {
	return [...Map.groupBy(rows, keyOf).values()] as [Row, ...Row[]][];
}

/** At most `most` lines. The last one counts those that are left out. */
export function firstLines(lines: readonly string[], most: number): readonly string[] {
	if (lines.length <= most) return lines;
	return [...lines.slice(0, most - 1), `${lines.length - most + 1} more, which --all lists`];
}

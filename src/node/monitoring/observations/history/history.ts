/**
 * The table behind `poster-node history`, with one row for each partition that was proven or missed.
 *
 * Invariant: a report's totals count every row that matches its miner and time, so a limit cannot hide a miss.
 *
 * Example: f01000 has one missed partition and then nine that landed. With `limit: 2`, the report has the last two
 * rows, and the totals `missed: 1` and `landed: 9`.
 */
import type { Clock } from '../../../../ports/clock.ts';
import type { Store } from '../../../../ports/store.ts';
import { EventLog } from './events.ts';
import { type HistoryFilter, type HistoryReport, HistoryRow, mergeRows, rowKey, skipsOnChain } from './row.ts';
import { Table, type TableKind } from './table.ts';

const PARTITIONS: TableKind<HistoryRow> = {
	prefix: 'history/',
	schema: HistoryRow,
	key: rowKey,
	merge: mergeRows,
	compare: (a, b) => a.partition - b.partition,
};

export class History extends Table<HistoryRow> {
	/** What has happened besides proofs. */
	readonly events: EventLog;
	/** Call this before a report to the operator. It loads the rows, and fetches the newest. start.ts sets it. */
	catchUp = async (): Promise<void> => undefined;

	constructor(store: Store, clock: Clock, maxRows?: number) {
		super(PARTITIONS, store, clock, maxRows);
		this.events = new EventLog(store, clock);
	}

	report({ miner, sinceWallMs = 0, limit = Infinity }: HistoryFilter = {}): HistoryReport {
		const rows = this.byTime().filter((row) => row.wallMs >= sinceWallMs && (miner ?? row.miner) === row.miner);
		const totals = { proven: 0, missed: 0, posted: 0, landed: 0 };
		for (const { outcome } of rows) totals[outcome]++;
		const skippedSectors = rows.reduce((sum, row) => sum + skipsOnChain(row), 0);
		const disputed = rows.filter(({ isDisputed }) => isDisputed).length;
		return {
			totals,
			skippedSectors,
			...(disputed > 0 && { disputed }),
			rows: rows.slice(Math.max(0, rows.length - limit)),
		};
	}
}

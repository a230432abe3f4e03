/** The history table. It is served from memory and written to the store in the background. */
import { z } from 'zod';
import { parseJson } from '../../../codec/json-read.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Store, Write } from '../../../ports/store.ts';
import { type HistoryFilter, type HistoryReport, HistoryRow, mergeRows, rowKey } from './row.ts';

const ROWS = 'history/row/';
const CURSORS = 'history/cursors';

/** `change` orders this node's updates. It starts from the wall clock, so it keeps growing after a store is lost. */
const Entry = z.object({ change: z.int(), row: HistoryRow });
type Entry = z.infer<typeof Entry>;
const Cursors = z.record(z.string(), z.int());
const CHANGES_PER_MS = 1000;

export interface Changes {
	readonly rows: readonly HistoryRow[];
	/** Pass this to get the next changes. */
	readonly cursor: number;
}

export class History {
	readonly #store: Store;
	readonly #clock: Clock;
	readonly #maxRows: number;
	/** In order of change. */
	readonly #entries = new Map<string, Entry>();
	readonly #unsaved = new Set<string>();
	#cursors: Record<string, number> = {};
	#savedCursors = this.#cursors;
	#lastChange = 0;
	#sorted: readonly HistoryRow[] | undefined;

	constructor(store: Store, clock: Clock, maxRows: number = limits.historyRows) {
		this.#store = store;
		this.#clock = clock;
		this.#maxRows = maxRows;
	}

	/** Call this before any change. Unreadable rows are deleted. */
	async load(): Promise<void> {
		const entries: Entry[] = [];
		for await (const [key, value] of this.#store.entries(ROWS)) {
			const entry = read(Entry, value);
			if (entry === undefined) this.#unsaved.add(key.slice(ROWS.length));
			else entries.push(entry);
		}
		for (const entry of entries.sort((a, b) => a.change - b.change)) this.#entries.set(rowKey(entry.row), entry);
		this.#lastChange = entries.at(-1)?.change ?? 0;
		this.#sorted = undefined;
		this.#cursors = read(Cursors, await this.#store.get(CURSORS)) ?? {};
		this.#savedCursors = this.#cursors;
	}

	get(key: string): HistoryRow | undefined {
		return this.#entries.get(key)?.row;
	}

	add(incoming: HistoryRow): void {
		const now = this.#clock.wallMs();
		const key = rowKey(incoming);
		const known = this.get(key);
		const row = known === undefined ? incoming : mergeRows(known, incoming);
		if (row === known || row.wallMs < now - limits.historyMs) return;
		this.#lastChange = Math.max(this.#lastChange + 1, now * CHANGES_PER_MS);
		this.#remove(key);
		this.#entries.set(key, { change: this.#lastChange, row });
	}

	report({ miner, sinceWallMs = 0, limit = Infinity }: HistoryFilter = {}): HistoryReport {
		const rows = this.#byTime().filter((row) => row.wallMs >= sinceWallMs && (miner ?? row.miner) === row.miner);
		const totals = { proven: 0, missed: 0, posted: 0, landed: 0 };
		for (const { outcome } of rows) totals[outcome]++;
		return { totals, rows: rows.slice(Math.max(0, rows.length - limit)) };
	}

	changesAfter(cursor: number): Changes {
		if (cursor >= this.#lastChange) return { rows: [], cursor: this.#lastChange };
		const newer = this.#entries.values().filter(({ change }) => change > cursor);
		const page = newer.take(limits.historyPage).toArray();
		return { rows: page.map(({ row }) => row), cursor: page.at(-1)?.change ?? this.#lastChange };
	}

	cursorOf(member: string): number {
		return this.#cursors[member] ?? 0;
	}

	addChanges(member: string, { rows, cursor }: Changes): void {
		for (const row of rows) this.add(row);
		if (cursor === this.cursorOf(member)) return;
		const known = Object.entries(this.#cursors).slice(-limits.rosterPeers);
		this.#cursors = { ...Object.fromEntries(known), [member]: cursor };
	}

	/** Drops the oldest rows beyond the limits, and stores all changes. After `store-…` the next call tries again. */
	async save(): Promise<void> {
		const oldest = this.#clock.wallMs() - limits.historyMs;
		for (const row of this.#byTime()) {
			if (row.wallMs >= oldest && this.#entries.size <= this.#maxRows) break;
			this.#remove(rowKey(row));
		}
		while (this.#unsaved.size > 0) await this.#savePage();
		// A stored cursor must not be ahead of the stored rows.
		const cursors = this.#cursors;
		if (cursors !== this.#savedCursors) await this.#store.write([writeOf(CURSORS, cursors)]);
		this.#savedCursors = cursors;
	}

	async #savePage(): Promise<void> {
		const keys = this.#unsaved.values().take(limits.historyPage).toArray();
		const page = keys.map((key) => ({ key, entry: this.#entries.get(key) }));
		await this.#store.write(page.map(({ key, entry }) => writeOf(ROWS + key, entry)));
		for (const { key, entry } of page) if (this.#entries.get(key) === entry) this.#unsaved.delete(key);
	}

	#remove(key: string): void {
		this.#entries.delete(key);
		this.#unsaved.add(key);
		this.#sorted = undefined;
	}

	#byTime(): readonly HistoryRow[] {
		this.#sorted ??= Array.from(this.#entries.values(), ({ row }) => row).sort(
			(a, b) => a.wallMs - b.wallMs || a.partition - b.partition,
		);
		return this.#sorted;
	}
}

export function read<T>(schema: z.ZodType<T>, value: Uint8Array = new Uint8Array()): T | undefined {
	return schema.safeParse(parseJson(Buffer.from(value).toString())).data;
}

export function writeOf(key: string, value: object | undefined): Write {
	return value === undefined ? { type: 'del', key } : { type: 'put', key, value: Buffer.from(JSON.stringify(value)) };
}

/**
 * A replicated table of the history. It is served from memory and written to the store in the background. Each update
 * gets a change number, and another member fetches the rows after the last number that it has seen, its "cursor".
 *
 * Invariant: change numbers only grow, and a row gets a new one only if its content changes. A cursor is stored after
 * the rows that came with it, so a crash can repeat a fetch but cannot skip one.
 *
 * Example: rows A and B have the numbers 1 and 2, and a member has fetched both. A then gains its fee and the number
 * 3, so `changesAfter(2)` returns only A. When that member sends the same A back, nothing changes.
 */
import { z } from 'zod';
import { parseJson } from '../../../../codec/json-read.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Clock } from '../../../../ports/clock.ts';
import type { Store, Write } from '../../../../ports/store.ts';

export interface TableKind<Row> {
	/** The prefix of the table's store keys. */
	readonly prefix: string;
	readonly schema: z.ZodType<Row>;
	readonly key: (row: Row) => string;
	/** Returns `known` itself if `other` adds nothing. */
	readonly merge: (known: Row, other: Row) => Row;
	/** Orders rows of the same time. */
	readonly compare?: (a: Row, b: Row) => number;
}

interface Entry<Row> {
	/** The value of `lastChange` when this node last updated the row. */
	readonly change: number;
	readonly row: Row;
}

const ROWS = 'row/';
const CURSORS = 'cursors';
const Cursors = z.record(z.string(), z.int());
const CHANGES_PER_MS = 1000;

export interface Changes<Row> {
	readonly rows: readonly Row[];
	/** Pass this to get the next changes. */
	readonly cursor: number;
}

export class Table<Row extends { readonly wallMs: number }> {
	readonly #kind: TableKind<Row>;
	readonly #store: Store;
	readonly #clock: Clock;
	readonly #maxRows: number;
	/** The rows by key, in the order of their change numbers. An updated row moves to the end. */
	readonly #entries = new Map<string, Entry<Row>>();
	/** The keys that the next `save` must write, or delete if they have no entry. */
	readonly #unsaved = new Set<string>();
	/** By member, the last of its change numbers that we have fetched. Each change makes a new object. */
	#cursors: Record<string, number> = {};
	/** The cursors that are in the store. If `#cursors` is another object, `save` writes it. */
	#savedCursors = this.#cursors;
	/**
	 * The number of the latest update. Each update raises it to at least the wall clock in microseconds. So the cursors
	 * of other members stay valid even if this node loses its store.
	 */
	#lastChange = 0;
	/** Caches `byTime`. Any change of the rows clears it. */
	#sorted: readonly Row[] | undefined;

	constructor(kind: TableKind<Row>, store: Store, clock: Clock, maxRows: number = limits.historyRows) {
		this.#kind = kind;
		this.#store = store;
		this.#clock = clock;
		this.#maxRows = maxRows;
	}

	/** Call this before any change. Unreadable rows are deleted. */
	async load(): Promise<void> {
		const entries: Entry<Row>[] = [];
		const { prefix, schema, key: keyOf } = this.#kind;
		const stored = z.object({ change: z.int(), row: schema });
		for await (const [key, value] of this.#store.entries(prefix + ROWS)) {
			const entry = read(stored, value);
			if (entry === undefined) this.#unsaved.add(key.slice(prefix.length + ROWS.length));
			else entries.push(entry);
		}
		for (const entry of entries.sort((a, b) => a.change - b.change)) this.#entries.set(keyOf(entry.row), entry);
		this.#lastChange = entries.at(-1)?.change ?? 0;
		this.#sorted = undefined;
		this.#cursors = read(Cursors, await this.#store.get(prefix + CURSORS)) ?? {};
		this.#savedCursors = this.#cursors;
	}

	get(key: string): Row | undefined {
		return this.#entries.get(key)?.row;
	}

	add(incoming: Row): void {
		const now = this.#clock.wallMs();
		const key = this.#kind.key(incoming);
		const known = this.get(key);
		const row = known === undefined ? incoming : this.#kind.merge(known, incoming);
		if (row === known || row.wallMs < now - limits.historyMs) return;
		this.#lastChange = Math.max(this.#lastChange + 1, now * CHANGES_PER_MS);
		this.#remove(key);
		this.#entries.set(key, { change: this.#lastChange, row });
	}

	get lastChange(): number {
		return this.#lastChange;
	}

	changesAfter(cursor: number): Changes<Row> {
		if (cursor >= this.#lastChange) return { rows: [], cursor: this.#lastChange };
		const newer = this.#entries.values().filter(({ change }) => change > cursor);
		const page = newer.take(limits.historyPage).toArray();
		return { rows: page.map(({ row }) => row), cursor: page.at(-1)?.change ?? this.#lastChange };
	}

	cursorOf(member: string): number {
		return this.#cursors[member] ?? 0;
	}

	addChanges(member: string, { rows, cursor }: Changes<Row>): void {
		for (const row of rows) this.add(row);
		if (cursor === this.cursorOf(member)) return;
		const known = Object.entries(this.#cursors).slice(-limits.rosterPeers);
		this.#cursors = { ...Object.fromEntries(known), [member]: cursor };
	}

	/** Drops the oldest rows beyond the limits, and stores all changes. After `store-…` the next call tries again. */
	async save(): Promise<void> {
		const oldest = this.#clock.wallMs() - limits.historyMs;
		for (const row of this.byTime()) {
			if (row.wallMs >= oldest && this.#entries.size <= this.#maxRows) break;
			this.#remove(this.#kind.key(row));
		}
		while (this.#unsaved.size > 0) await this.#savePage();
		// A stored cursor must not be ahead of the stored rows.
		const cursors = this.#cursors;
		if (cursors !== this.#savedCursors) await this.#store.write([writeOf(this.#kind.prefix + CURSORS, cursors)]);
		this.#savedCursors = cursors;
	}

	async #savePage(): Promise<void> {
		const keys = this.#unsaved.values().take(limits.historyPage).toArray();
		const page = keys.map((key) => ({ key, entry: this.#entries.get(key) }));
		await this.#store.write(page.map(({ key, entry }) => writeOf(this.#kind.prefix + ROWS + key, entry)));
		// A row that has changed during the write must be written again.
		for (const { key, entry } of page) if (this.#entries.get(key) === entry) this.#unsaved.delete(key);
	}

	#remove(key: string): void {
		this.#entries.delete(key);
		this.#unsaved.add(key);
		this.#sorted = undefined;
	}

	/** Oldest first. */
	byTime(): readonly Row[] {
		this.#sorted ??= Array.from(this.#entries.values(), ({ row }) => row).sort(
			(a, b) => a.wallMs - b.wallMs || (this.#kind.compare?.(a, b) ?? 0),
		);
		return this.#sorted;
	}
}

/** Parses a stored JSON value. Undefined if it is absent or does not fit the schema. */
export function read<T>(schema: z.ZodType<T>, value: Uint8Array = new Uint8Array()): T | undefined {
	return schema.safeParse(parseJson(Buffer.from(value).toString())).data;
}

/** The write that stores the value as JSON, or deletes the key if there is no value. */
export function writeOf(key: string, value: object | undefined): Write {
	return value === undefined ? { type: 'del', key } : { type: 'put', key, value: Buffer.from(JSON.stringify(value)) };
}

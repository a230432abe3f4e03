/**
 * The node's copy of the worker's sector index for one miner. vanilla-source.ts applies the `holdings` frame that
 * answers each scan (docs/development/worker-protocol.md#scans).
 *
 * The index is split into pages of 65,536 sector numbers. A page consists of runs: consecutive sectors in one storage
 * path. The built-in worker sends only the pages that have changed. A custom worker may send the list format instead,
 * which has every sector each time. `readList` converts that to pages.
 */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { z } from 'zod';
import { parseJson } from '../../../codec/json-read.ts';
import { PAGE_SECTORS } from '../../../codec/mesh/holdings-page.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import type { Holdings } from '../../../ports/vanilla.ts';
import { frameError, type NativeFrame } from '../worker/frame.ts';
import { withCause } from './storage-texts.ts';

/** u64 page number and u32 run count. */
const PAGE_HEAD_BYTES = 12;
/** u64 sector number and u64 storage path. */
const LIST_ENTRY_BYTES = 16;
/** Set in the storage path of a run that lists further copies. Such runs come last in their page. */
const FURTHER_COPY = 0x8000;

const PATH = z.object({
	path: z.string(),
	id: z.string().nullable(),
	speed: z.object({ readMs: z.number().nonnegative(), sectorsPerSecond: z.number().nonnegative() }).exactOptional(),
});

const TABLE = z.object({
	paths: z.array(PATH).optional(),
	problems: z
		.array(z.object({ path: z.string(), kind: z.string(), reason: z.string() }).transform(withCause))
		.default([]),
});

/**
 * `folders` is the number of storage paths, and the only field of the list format. With `delta`, the body has only the
 * changed pages. `table` is the tag of the path table, which takes the last `tableBytes` of the body if it has changed.
 * A worker that sends no tag puts as much of the table as fits into the header.
 */
const HEADER = TABLE.extend({
	folders: z.number(),
	version: z.int().positive().optional(),
	delta: z.boolean().default(false),
	table: z.string().default(''),
	tableBytes: z.int().nonnegative().default(0),
});

/**
 * A worker's paths and their problems, which all miners share. A scan sends the `tag` of the table that the node has,
 * so that the worker need not repeat it.
 */
export type PathTable = z.infer<typeof TABLE> & { readonly tag: string };
export const NO_TABLE: PathTable = { tag: '', problems: [] };

/**
 * Three values per run: first offset, last offset, storage path. For example, [5, 9, 2] in page 1 says that the sectors
 * 65,541 to 65,545 are in path 2.
 */
type Runs = Uint16Array;

export class SectorIndex {
	/** The version of the last applied frame. 0 asks the worker for all pages. */
	version = 0;
	holdings: Holdings = { pages: new Map(), problems: [] };
	table = NO_TABLE;
	/** By page, the runs of each sector's first copy. They ascend, so `folderOf` can use a binary search. */
	#firstCopies = new Map<number, Runs>();

	/**
	 * `currentTable` is the table whose tag the scan sent. Yields to the event loop after each page. A malformed frame changes
	 * nothing.
	 */
	async apply({ header, body }: NativeFrame, currentTable = NO_TABLE): Promise<void> {
		const parsed = HEADER.safeParse(header);
		if (!parsed.success) throw frameError('an invalid holdings header', parsed.error);
		const { folders, version, delta, tableBytes } = parsed.data;
		const table = readTable(parsed.data, body, currentTable);
		const { paths, problems } = table;
		const runs = new Map(delta ? this.#firstCopies : []);
		const pages = new Map(delta ? this.holdings.pages : []);
		const copies = new Map(delta ? this.holdings.copies : []);
		const view = new DataView(body.buffer, body.byteOffset, body.length - tableBytes);
		const isListFormat = version === undefined;
		const received = isListFormat ? readList(view, folders) : readPages(view);
		for (const [page, pageRuns] of received) {
			const first = firstCopies(pageRuns);
			copies.set(page, pageRuns);
			runs.set(page, first);
			pages.set(page, sectorsOf(page, first));
			await nextTurn();
		}
		this.#firstCopies = runs;
		this.table = table;
		this.holdings = { pages, problems, ...(paths && { paths, copies }) };
		this.version = version ?? 0;
	}

	folderOf(sector: number): number | undefined {
		const runs = this.#firstCopies.get(Math.floor(sector / PAGE_SECTORS)) ?? [];
		const offset = sector % PAGE_SECTORS;
		for (let low = 0, high = runs.length / 3; low < high;) {
			const middle = (low + high) >>> 1;
			if (offset < (runs[3 * middle] as number)) high = middle;
			else if (offset > (runs[3 * middle + 1] as number)) low = middle + 1;
			else return runs[3 * middle + 2];
		}
		return undefined;
	}
}

function readTable(header: z.infer<typeof HEADER>, body: Uint8Array, currentTable: PathTable): PathTable {
	const { table: tag, tableBytes, paths, problems } = header;
	if (tableBytes > body.length) throw frameError('a truncated table of paths');
	if (tag === '') return { tag, paths, problems };
	if (tag === currentTable.tag) return currentTable;
	const parsed = TABLE.safeParse(parseJson(new TextDecoder().decode(body.subarray(body.length - tableBytes))));
	if (!parsed.success) throw frameError('an invalid table of paths', parsed.error);
	return { ...parsed.data, tag };
}

/** Returns the runs before those of the further copies. It also clears `FURTHER_COPY` in `runs`, in place. */
function firstCopies(runs: Runs): Runs {
	let end = runs.length;
	// `runs[end - 1]` is the storage path of the last remaining run.
	while ((runs[end - 1] ?? 0) >= FURTHER_COPY) {
		runs[end - 1] = (runs[end - 1] as number) - FURTHER_COPY;
		end -= 3;
	}
	return runs.subarray(0, end);
}

function* readPages(view: DataView): Generator<[number, Runs]> {
	for (let at = 0; at < view.byteLength;) {
		if (at + PAGE_HEAD_BYTES > view.byteLength) throw frameError('a truncated holdings page');
		const page = Number(view.getBigUint64(at, true));
		const values = 3 * view.getUint32(at + 8, true);
		at += PAGE_HEAD_BYTES;
		if (at + 2 * values > view.byteLength) throw frameError('a truncated holdings page');
		const runs = new Uint16Array(values);
		for (let i = 0; i < values; i++, at += 2) runs[i] = view.getUint16(at, true);
		yield [page, runs];
	}
}

/** Converts the list format to pages with one run per sector. The list may be unsorted. */
function* readList(view: DataView, folders: number): Generator<[number, Runs]> {
	if (view.byteLength % LIST_ENTRY_BYTES !== 0) throw frameError(`holdings of ${view.byteLength} bytes`);
	const u64 = (at: number): number => view.getUint32(at, true) + view.getUint32(at + 4, true) * 2 ** 32;
	const pages = new Map<number, number[]>();
	for (let at = 0; at < view.byteLength; at += LIST_ENTRY_BYTES) {
		const sector = u64(at);
		const folder = u64(at + 8);
		if (folder >= folders) throw frameError(`storage folder ${folder} of ${folders}`);
		const page = Math.floor(sector / PAGE_SECTORS);
		// The shift keeps only the sector's offset in its page. With that in the high half, the entries sort by sector.
		pages.getOrInsert(page, []).push((sector << 16) | (folder & 0xffff));
	}
	for (const [page, entries] of pages) {
		const runs: number[] = [];
		for (const entry of Uint32Array.from(entries).sort()) runs.push(entry >>> 16, entry >>> 16, entry & 0xffff);
		yield [page, Uint16Array.from(runs)];
	}
}

function sectorsOf(page: number, runs: Runs): Bitfield {
	const bounds: number[] = [];
	for (let i = 0; i < runs.length; i += 3) {
		const start = page * PAGE_SECTORS + (runs[i] as number);
		const end = page * PAGE_SECTORS + (runs[i + 1] as number) + 1;
		if (!Number.isSafeInteger(end) || start < (bounds.at(-2) ?? 0)) throw frameError(`sector number ${start}`);
		bounds.push(start, end);
	}
	return Bitfield.ofBounds(bounds);
}

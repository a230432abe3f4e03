/**
 * Remembers the sectors that have left this node's storage, by miner and path, also across a restart.
 *
 * file-watch.ts passes each scan to `compare`, and decides which of the vanished sectors are lost. A scan lists the
 * sectors by page, which is a range of sector numbers, and its `copies` tell on which path each is (see `Holdings`).
 */
import { z } from 'zod';
import { decodeCbor, encodeCbor } from '../../../codec/cbor.ts';
import { PAGE_SECTORS } from '../../../codec/mesh/holdings-page.ts';
import { Bitfield, type Run } from '../../../domain/bitfield.ts';
import { expected } from '../../../domain/errors.ts';
import { type ActorId, actorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Store, Write } from '../../../ports/store.ts';
import type { Holdings } from '../../../ports/vanilla.ts';
import { forEachRun } from '../../proving/storage/pages.ts';

const KEY = 'vanished';
/** One row for each `Vanished`: the miner, the path, the bounds of its sectors, and `sinceWallMs`. */
const Stored = z.array(z.tuple([z.int(), z.string().nullable(), z.array(z.int()), z.number()]));
/** Followed by the miner. The value has the paths, and each page with its sectors and copies. */
const SCAN_PREFIX = 'scan/';
const StoredScan = z.tuple([z.array(z.string()), z.array(z.tuple([z.int(), z.array(z.int()), z.array(z.int())]))]);

interface Scan extends Pick<Holdings, 'pages' | 'copies'> {
	readonly paths?: readonly { readonly path: string }[];
}

export interface Vanished {
	readonly miner: ActorId;
	/** Null if the scan names no paths. */
	readonly path: string | null;
	readonly sectors: Bitfield;
	/** When the first of them left. */
	readonly sinceWallMs: number;
}

export class VanishedSectors {
	readonly #store: Store;
	readonly #entries = new Map<string, Vanished>();
	/** The latest scans. They are stored, because files can also vanish while the node is stopped. */
	readonly #scans = new Map<ActorId, Scan>();
	readonly #unsavedScans = new Set<ActorId>();
	#areEntriesSaved = true;

	constructor(store: Store) {
		this.#store = store;
	}

	/** An unreadable value counts as empty. */
	async load(): Promise<void> {
		const read = this.#store.get(KEY).then((value) => value && decodeCbor(value, limits.storeValueBytes, KEY));
		for (const [miner, path, bounds, sinceWallMs] of Stored.safeParse(await read.catch(expected)).data ?? []) {
			this.set({ miner: actorId(miner), path, sectors: Bitfield.ofBounds(bounds), sinceWallMs });
		}
		for await (const [key, value] of this.#store.entries(SCAN_PREFIX)) {
			const scan = await Promise.try(decodeScan, value).catch(() => undefined);
			if (scan) this.#scans.set(actorId(Number(key.slice(SCAN_PREFIX.length))), scan);
		}
	}

	/** `store-stalled` reports a failed write, and the next call repeats it. */
	async save(): Promise<void> {
		if (this.#areEntriesSaved && this.#unsavedScans.size === 0) return;
		const miners = [...this.#unsavedScans];
		this.#unsavedScans.clear();
		this.#areEntriesSaved = true;
		const rows = this.list().map(({ miner, path, sectors, sinceWallMs }) => [miner, path, sectors.bounds, sinceWallMs]);
		const scans = miners.map((miner) => writeScan(miner, this.#scans.get(miner)));
		const entries: Write = { type: 'put', key: KEY, value: encodeCbor(rows) };
		const error = await this.#store.write([entries, ...scans]).catch(expected);
		if (error) {
			this.#areEntriesSaved = false;
			for (const miner of miners) this.#unsavedScans.add(miner);
		}
	}

	list(): readonly Vanished[] {
		return [...this.#entries.values()];
	}

	/** An entry without sectors is removed. */
	set(entry: Vanished): void {
		const key = `${entry.miner}/${entry.path}`;
		const previous = this.#entries.get(key)?.sectors ?? Bitfield.empty;
		if (!entry.sectors.equals(previous)) this.#areEntriesSaved = false;
		if (entry.sectors.size > 0) this.#entries.set(key, entry);
		else this.#entries.delete(key);
	}

	/**
	 * Call this while a chain node follows the miner, because its scans are not compared then. It drops the last scan,
	 * which would be outdated when the comparisons resume.
	 */
	async suspend(miner: ActorId): Promise<void> {
		if (!this.#scans.delete(miner)) return;
		this.#unsavedScans.add(miner);
		await this.save();
	}

	/** Adds the sectors that the previous scan listed and this one lacks. Returns false if there are none. */
	compare(miner: ActorId, after: Scan, wallMs: number): boolean {
		const before: Scan = this.#scans.get(miner) ?? { pages: new Map() };
		this.#scans.set(miner, after);
		if (!hasSamePages(before, after)) this.#unsavedScans.add(miner);
		const add = (path: string | null, sectors: Bitfield): void => {
			const entry = this.#entries.get(`${miner}/${path}`) ?? { miner, path, sectors, sinceWallMs: Math.round(wallMs) };
			this.set({ ...entry, sectors: entry.sectors.union(sectors) });
		};
		let hasVanished = false;
		for (const [page, held] of before.pages) {
			const remaining = after.pages.get(page) ?? Bitfield.empty;
			let gone = held === remaining ? Bitfield.empty : held.subtract(remaining);
			if (gone.size === 0) continue;
			hasVanished = true;
			// Each vanished sector is filed under the first path on which the previous scan saw it, or else under no path.
			const runsByPath = new Map<number, Run[]>();
			forEachRun(before.copies?.get(page), (first, last, pathIndex) => {
				runsByPath
					.getOrInsert(pathIndex, [])
					.push({ start: page * PAGE_SECTORS + first, end: page * PAGE_SECTORS + last + 1 });
			});
			for (const [pathIndex, runs] of runsByPath) {
				const goneFromPath = gone.intersect(Bitfield.ofRuns(runs.sort((a, b) => a.start - b.start)));
				add(before.paths?.[pathIndex]?.path ?? null, goneFromPath);
				gone = gone.subtract(goneFromPath);
			}
			add(null, gone);
		}
		return hasVanished;
	}
}

/** The source replaces a page when its sectors or their paths change. */
function hasSamePages(a: Scan, b: Scan): boolean {
	return a.pages.size === b.pages.size && a.pages.entries().every(([page, sectors]) => b.pages.get(page) === sectors);
}

function writeScan(miner: ActorId, scan: Scan | undefined): Write {
	const key = `${SCAN_PREFIX}${miner}`;
	if (scan === undefined) return { type: 'del', key };
	const pages = [...scan.pages].map(([page, { bounds }]) => [page, bounds, [...(scan.copies?.get(page) ?? [])]]);
	const value = encodeCbor([scan.paths?.map(({ path }) => path) ?? [], pages]);
	// A value holds about a million runs of sectors.
	return value.length > limits.storeValueBytes ? { type: 'del', key } : { type: 'put', key, value };
}

function decodeScan(value: Uint8Array): Scan {
	const [paths, pages] = StoredScan.parse(decodeCbor(value, limits.storeValueBytes, 'scan'));
	return {
		paths: paths.map((path) => ({ path })),
		pages: new Map(pages.map(([page, bounds]) => [page, Bitfield.ofBounds(bounds)])),
		copies: new Map(pages.map(([page, , copies]) => [page, Uint16Array.from(copies)])),
	};
}

/**
 * A copy of the sector index of a lotus-miner or Curio cluster. `StorageList` returns it by store, which is their word
 * for a storage path:
 *
 *     {"<store id>": [{"Miner": 1000, "Number": 7, "SectorFileType": 6}, …], …}
 *
 * `SectorFileType` has a bit for each kind of file. A sector's replica and cache can be in different stores.
 */

import { setImmediate } from 'node:timers/promises';
import { z } from 'zod';
import { PAGE_SECTORS } from '../../codec/mesh/holdings-page.ts';
import { Bitfield } from '../../domain/bitfield.ts';
import { isPosterError, PosterError } from '../../domain/errors.ts';
import type { ActorId, SectorNumber } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { ResponseTooLarge } from '../../ports/http.ts';
import type { RpcClient } from '../rpc-client.ts';
import { SEALED_FILES, UPDATE_FILES } from './remote-reader.ts';

/** The bits of `SectorFileType` that are in `PROVING_FILES` all lie within this width. */
const FILE_BITS = 5;
const PROVING_FILES = SEALED_FILES | UPDATE_FILES;
const ENTRIES_PER_TURN = 4096;
const ENTRY = z.object({ Miner: z.int().min(0), Number: z.int().min(0), SectorFileType: z.int() });
/** The id that starts a storage path's list, or one entry. `JSON.parse` would block the event loop on a large index. */
const TOKEN = /"([^"]*)"\s*:\s*\[|\{\s*"(?:Miner|Number|SectorFileType)"[^{}]*\}/g;

/**
 * By page (holdings-page.ts) and then by sector number. An entry has the file types from all stores in its lowest
 * `FILE_BITS` bits. Above them is the position, counted from 1, of the first store that lists the sector.
 */
type Pages = Map<number, Map<number, number>>;

interface Store {
	readonly id: string;
	readonly sectors: number[];
}

const StoreInfo = z.object({ CanSeal: z.boolean(), CanStore: z.boolean() });

/** A sector leaves such a store when it is finalized. A read-only store has neither flag. */
export async function isOnlyForSealing(rpc: RpcClient, id: string, signal: AbortSignal): Promise<boolean> {
	const { CanSeal, CanStore } = await rpc.call('StorageInfo', [id], StoreInfo, signal);
	return CanSeal && !CanStore;
}

export class RemoteIndex {
	/** By store id: the sectors of which the store has a file. It covers only the `trackedMiners` of `refresh`. */
	stores: ReadonlyMap<string, Bitfield> = new Map();
	#entriesByMiner = new Map<number, Pages>();
	#holdings = new Map<number, Map<number, Bitfield>>();

	readonly #ignored: readonly string[];

	/** `pages` and `find` leave out the storage paths with these ids. */
	constructor(ignored: readonly string[] = []) {
		this.#ignored = ignored;
	}

	/** False until the index has listed a sector. */
	get isLoaded(): boolean {
		return this.#entriesByMiner.size > 0;
	}

	/** The sectors that have both a replica and a cache. */
	pages(miner: ActorId): ReadonlyMap<number, Bitfield> {
		return this.#holdings.get(miner) ?? new Map<number, Bitfield>();
	}

	find(miner: ActorId, sector: SectorNumber): { readonly path: number; readonly updated: boolean } | undefined {
		const entry = this.#entriesByMiner
			.get(miner)
			?.get(Math.floor(sector / PAGE_SECTORS))
			?.get(sector);
		return entry === undefined ? undefined : { path: entry >> FILE_BITS, updated: hasFiles(entry, UPDATE_FILES) };
	}

	/** A failure keeps the previous copy. */
	async refresh(
		rpc: RpcClient,
		signal: AbortSignal,
		yieldToEventLoop: () => Promise<void> = setImmediate,
		...trackedMiners: readonly ActorId[]
	): Promise<void> {
		const text = await rpc.send('StorageList', [], signal, limits.proxyListBytes).catch(explainSize);
		const { miners, stores } = await parseEntries(text, this.#ignored, yieldToEventLoop, trackedMiners);
		// `parseEntries` takes an error response for an empty index. A full decode tells them apart, and throws the error.
		if (miners.size === 0) rpc.decode('StorageList', text, z.record(z.string(), z.array(ENTRY).nullable()));
		const holdings = new Map<number, Map<number, Bitfield>>();
		for (const [miner, pages] of miners) {
			for (const [page, entries] of pages) {
				const complete = entries
					.entries()
					.filter(([, entry]) => hasFiles(entry, SEALED_FILES) || hasFiles(entry, UPDATE_FILES));
				holdings.getOrInsert(miner, new Map()).set(page, Bitfield.of(complete.map(([sector]) => sector)));
				await yieldToEventLoop();
			}
		}
		const byStore = new Map<string, Bitfield>();
		for (const { id, sectors } of stores) {
			byStore.set(id, Bitfield.of(sectors));
			await yieldToEventLoop();
		}
		this.stores = byStore;
		this.#entriesByMiner = miners;
		this.#holdings = holdings;
	}
}

function explainSize(error: unknown): never {
	if (!isPosterError(error) || !(error.cause instanceof ResponseTooLarge)) throw error;
	const message = `the sector index is too large to read, with over 4 million sectors: ${error.message}`;
	throw new PosterError(error.code, message, {
		advice: 'Run a storage node on each machine that has sectors, and remove storage.proxy from config.toml.',
	});
}

async function parseEntries(
	text: string,
	ignored: readonly string[],
	yieldToEventLoop: () => Promise<void>,
	trackedMiners: readonly number[],
): Promise<{ miners: Map<number, Pages>; stores: readonly Store[] }> {
	const miners = new Map<number, Pages>();
	const stores: Store[] = [];
	let count = 0;
	let isIgnored = false;
	for (const [token, id] of text.matchAll(TOKEN)) {
		if (++count % ENTRIES_PER_TURN === 0) await yieldToEventLoop();
		if (id !== undefined) {
			isIgnored = ignored.includes(id);
			stores.push({ id, sectors: [] });
			continue;
		}
		const { Miner: miner, Number: sector, SectorFileType: files } = ENTRY.parse(JSON.parse(token));
		if ((files & PROVING_FILES) === 0) continue;
		if (trackedMiners.includes(miner)) stores.at(-1)?.sectors.push(sector);
		if (isIgnored) continue;
		const entries = miners.getOrInsert(miner, new Map()).getOrInsert(Math.floor(sector / PAGE_SECTORS), new Map());
		const entry = entries.get(sector) ?? stores.length << FILE_BITS;
		entries.set(sector, entry | (files & PROVING_FILES));
	}
	return { miners, stores };
}

function hasFiles(entry: number, files: number): boolean {
	return (entry & files) === files;
}

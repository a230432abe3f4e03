/** Remembers the sectors that have left this node's storage, by miner and path, also across a restart. */
import { z } from 'zod';
import { decodeCbor, encodeCbor } from '../../../codec/cbor.ts';
import { PAGE_SECTORS } from '../../../codec/holdings-page.ts';
import { Bitfield, type Run } from '../../../domain/bitfield.ts';
import { expected } from '../../../domain/errors.ts';
import { type ActorId, actorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Store } from '../../../ports/store.ts';
import type { Holdings } from '../../../ports/vanilla.ts';
import { forEachRun } from '../../proving/storage/pages.ts';

const KEY = 'vanished';
const Stored = z.array(z.tuple([z.int(), z.string().nullable(), z.array(z.int()), z.number()]));

export interface Vanished {
	readonly miner: ActorId;
	/** Null if the scan names no paths. */
	readonly path: string | null;
	readonly sectors: Bitfield;
	/** When the first of them left. */
	readonly sinceWallMs: number;
}

export class VanishedSectors {
	readonly #store: Pick<Store, 'get' | 'write'>;
	readonly #entries = new Map<string, Vanished>();
	#isSaved = true;

	constructor(store: Pick<Store, 'get' | 'write'>) {
		this.#store = store;
	}

	/** An unreadable value counts as empty. */
	async load(): Promise<void> {
		const read = this.#store.get(KEY).then((value) => value && decodeCbor(value, limits.storeValueBytes, KEY));
		for (const [miner, path, bounds, sinceWallMs] of Stored.safeParse(await read.catch(expected)).data ?? []) {
			this.set({ miner: actorId(miner), path, sectors: Bitfield.ofBounds(bounds), sinceWallMs });
		}
	}

	/** `store-stalled` reports a failed write, and the next call repeats it. */
	async save(): Promise<void> {
		if (this.#isSaved) return;
		this.#isSaved = true;
		const rows = this.list().map(({ miner, path, sectors, sinceWallMs }) => [miner, path, sectors.bounds, sinceWallMs]);
		if (await this.#store.write([{ type: 'put', key: KEY, value: encodeCbor(rows) }]).catch(expected))
			this.#isSaved = false;
	}

	list(): readonly Vanished[] {
		return [...this.#entries.values()];
	}

	/** An entry without sectors is removed. */
	set(entry: Vanished): void {
		const key = `${entry.miner}/${entry.path}`;
		this.#isSaved &&= entry.sectors.equals(this.#entries.get(key)?.sectors ?? Bitfield.empty);
		if (entry.sectors.size > 0) this.#entries.set(key, entry);
		else this.#entries.delete(key);
	}

	/** Adds the sectors that one scan listed and the next one lacks. Returns false if there are none. */
	compare(miner: ActorId, before: Holdings, after: Holdings, wallMs: number): boolean {
		const add = (path: string | null, sectors: Bitfield): void => {
			const known = this.#entries.get(`${miner}/${path}`) ?? { miner, path, sectors, sinceWallMs: Math.round(wallMs) };
			this.set({ ...known, sectors: known.sectors.union(sectors) });
		};
		let hasLost = false;
		for (const [page, held] of before.pages) {
			const now = after.pages.get(page) ?? Bitfield.empty;
			let gone = held === now ? Bitfield.empty : held.subtract(now);
			if (gone.size === 0) continue;
			hasLost = true;
			const byPath = new Map<number, Run[]>();
			forEachRun(before.copies?.get(page), (first, last, position) => {
				const runs = byPath.get(position) ?? [];
				runs.push({ start: page * PAGE_SECTORS + first, end: page * PAGE_SECTORS + last + 1 });
				byPath.set(position, runs);
			});
			for (const [position, runs] of byPath) {
				const there = gone.intersect(Bitfield.ofRuns(runs.sort((a, b) => a.start - b.start)));
				add(before.paths?.[position]?.path ?? null, there);
				gone = gone.subtract(there);
			}
			add(null, gone);
		}
		return hasLost;
	}
}

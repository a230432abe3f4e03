/**
 * Copies each sector's `p_aux` when the sector first appears, and corrects the copy from its vanilla proofs.
 *
 * `p_aux` is a file of 64 bytes in a sector's cache. `sectors repair` can rebuild the rest of the cache from the
 * replica, but a lost `p_aux` would mean sealing the sector again. So a storage node keeps copies in its home. The
 * tasks in start.ts call `copyNext` and `saveProven`. They work by page, which is a fixed range of sector numbers.
 */

import { Bitfield } from '../../../domain/bitfield.ts';
import { type ActorId, sectorNumber } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { PAuxFiles } from '../../../io/native/storage/repair.ts';
import type { Clock } from '../../../ports/clock.ts';
import { mapAtOnce } from '../../../ports/semaphore.ts';
import type { Holdings, VanillaSource } from '../../../ports/vanilla.ts';
import { P_AUX_BYTES, type PAuxStore } from './p-aux-store.ts';
import { outageOf, pathsOf } from './storage-paths.ts';

/** `p_aux` files per round. A new sector waits for at most one round, however many old ones lack a copy. */
export const P_AUX_BATCH_SECTORS = 2 * 1024;
/** Copies from vanilla proofs that wait to be written, per miner. The sector's next proof replaces a dropped one. */
const P_AUX_PENDING = 32 * 1024;

export interface KeeperPorts {
	readonly clock: Clock;
	readonly store: PAuxStore;
	readonly source: Pick<VanillaSource, 'folderOf'>;
	readonly configuredPaths: () => readonly string[];
	/** Reads each sector's file from the first path that has it, and omits those that it cannot read. */
	readonly read: (miner: ActorId, storage: readonly string[], sectors: readonly number[]) => Promise<PAuxFiles>;
}

export class PAuxKeeper {
	readonly #ports: KeeperPorts;
	readonly #unsavedFromProofs = new Map<ActorId, Map<number, Uint8Array>>();
	/** By miner and page: the sectors whose file could not be read. */
	readonly #unreadable = new Map<string, Bitfield>();
	/** Paths on which a read hung. Their scans may still work. */
	readonly #hungPaths = new Set<string>();
	/**
	 * The pages with nothing left to copy. A scan returns the same object for an unchanged page, so only a changed one is
	 * examined again.
	 */
	#completePages = new WeakSet<Bitfield>();

	constructor(ports: KeeperPorts) {
		this.#ports = ports;
	}

	/** A vanilla proof ends with the content of `p_aux`, which the worker has checked against CommR. */
	proven(miner: ActorId, sector: number, proof: Uint8Array): void {
		const pending = this.#unsavedFromProofs.getOrInsert(miner, new Map());
		if (pending.size < P_AUX_PENDING) pending.set(sector, new Uint8Array(proof.subarray(-P_AUX_BYTES)));
	}

	async saveProven(): Promise<void> {
		const batches = [...this.#unsavedFromProofs];
		this.#unsavedFromProofs.clear();
		for (const [miner, copies] of batches) await this.#ports.store.put(miner, copies, 'verified');
	}

	/** Reads one batch of the files that have no copy, newest sectors first. Returns false if there were none. */
	async copyNext(miner: ActorId, holdings: Holdings): Promise<boolean> {
		const { store, source, configuredPaths, read } = this.#ports;
		const [page, sectors] = (await this.#nextBatch(miner, holdings)) ?? [];
		if (sectors === undefined) return false;
		const paths = pathsOf(holdings, configuredPaths());
		const working = paths.filter((path) => outageOf(holdings, path) === undefined && !this.#hungPaths.has(path));
		const byPath = Map.groupBy(sectors, (sector) => paths[source.folderOf(miner, sectorNumber(sector)) ?? -1]);
		const copies = new Map<number, Uint8Array>();
		const toRead = working.filter((path) => byPath.has(path));
		await mapAtOnce(toRead, limits.repairPathsAtOnce, async (path) => {
			// Lotus may keep a cache on another path than its replica.
			const storage = [path, ...working.filter((other) => other !== path)];
			const { files, hung } = await read(miner, storage, byPath.get(path) ?? []);
			for (const [sector, copy] of files) copies.set(sector, copy);
			if (hung !== undefined) this.#hungPaths.add(hung);
		});
		await store.put(miner, copies, 'unverified');
		const key = `${miner}/${page}`;
		const failed = Bitfield.of(sectors.filter((sector) => !copies.has(sector)));
		this.#unreadable.set(key, failed.union(this.#unreadable.get(key) ?? Bitfield.empty));
		return true;
	}

	/** Makes `copyNext` try the unreadable files again. */
	retry(): void {
		this.#unreadable.clear();
		this.#hungPaths.clear();
		this.#completePages = new WeakSet();
	}

	async #nextBatch(miner: ActorId, { pages }: Holdings): Promise<[page: number, sectors: number[]] | undefined> {
		for (const [page, held] of [...pages].sort(([a], [b]) => b - a)) {
			if (this.#completePages.has(held)) continue;
			const kept = await this.#ports.store.kept(miner, page);
			const missing = held.subtract(kept).subtract(this.#unreadable.get(`${miner}/${page}`) ?? Bitfield.empty);
			await this.#ports.clock.nextTurn();
			if (missing.size > 0) return [page, this.#newestOnFewPaths(miner, missing)];
			this.#completePages.add(held);
		}
		return undefined;
	}

	/** Reading from a path starts a worker process, so a batch takes its sectors from only a few paths. */
	#newestOnFewPaths(miner: ActorId, sectors: Bitfield): number[] {
		const folders = new Set<number | undefined>();
		const batch: number[] = [];
		for (const sector of [...sectors].reverse()) {
			const folder = this.#ports.source.folderOf(miner, sectorNumber(sector));
			if (folders.size < limits.repairPathsAtOnce) folders.add(folder);
			if (folders.has(folder)) batch.push(sector);
			if (batch.length === P_AUX_BATCH_SECTORS) break;
		}
		return batch;
	}
}

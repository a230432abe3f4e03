/** Spreads sector reads over the storage paths. */
import { limits } from '../../../domain/limits.ts';

/** Concurrent read jobs. The rest of `NATIVE_JOBS` is left for WinningPoSt and scans. */
export const VANILLA_READ_JOBS = 192;

/** A storage path, as `VanillaSource.folderOf` returns it. */
export type Folder = number | undefined;

/**
 * Limits concurrent sector reads per storage path. A hung path never returns the jobs that it has, so a few of them
 * must not be able to take all. A path's first read may use any free job. For further reads, `limits.vanillaFirstReads`
 * of the free jobs are set aside, and a path may have no more than an equal share of the rest.
 *
 * Example: one busy path gets its full 32 reads, and ten get 6 or 7 each.
 */
export class ReadLimiter {
	readonly #perPath: number;
	/** Only the paths with reads. */
	readonly #reads = new Map<Folder, number>();
	#total = 0;

	constructor(perPath: number = limits.vanillaWindow) {
		this.#perPath = perPath;
	}

	get total(): number {
		return this.#total;
	}

	allows(folder: Folder): boolean {
		const reads = this.readsOf(folder);
		const free = VANILLA_READ_JOBS - this.#total;
		if (reads === 0) return free > 0;
		return reads < Math.min(this.#perPath, (free - limits.vanillaFirstReads) / this.#reads.size);
	}

	enter(folder: Folder): void {
		this.#total++;
		this.#reads.set(folder, this.readsOf(folder) + 1);
	}

	leave(folder: Folder): void {
		this.#total--;
		const left = this.readsOf(folder) - 1;
		if (left > 0) this.#reads.set(folder, left);
		else this.#reads.delete(folder);
	}

	readsOf(folder: Folder): number {
		return this.#reads.get(folder) ?? 0;
	}
}

/** One queue per storage path, served round robin to keep all disks busy. */
export class FolderQueues<T> {
	readonly #folderOf: (item: T) => Folder;
	/** No queue is empty. The first one is served next. */
	readonly #queues = new Map<Folder, T[]>();

	constructor(folderOf: (item: T) => Folder, items: Iterable<T> = []) {
		this.#folderOf = folderOf;
		this.add(items);
	}

	add(items: Iterable<T>): void {
		for (const item of items) this.#queues.getOrInsert(this.#folderOf(item), []).push(item);
	}

	/** Takes the next item whose storage path is below its limit. */
	take(limiter: ReadLimiter): T | undefined {
		if (limiter.total >= VANILLA_READ_JOBS) return undefined;
		for (const [folder, queue] of this.#queues) {
			// The sector may have moved since it was queued.
			if (!limiter.allows(this.#folderOf(queue[0] as T))) continue;
			const item = queue.shift();
			this.#queues.delete(folder);
			if (queue.length > 0) this.#queues.set(folder, queue);
			return item;
		}
		return undefined;
	}

	items(): T[] {
		return [...this.#queues.values()].flat();
	}
}

/** Interleaves a sorted list so that concurrent reads hit all disks. Consecutive sectors usually share one disk. */
export function interleave<T>(items: readonly T[]): T[] {
	const step = Math.ceil(items.length / limits.vanillaWindow);
	return [...Map.groupBy(items, (_, i) => i % step).values()].flat();
}

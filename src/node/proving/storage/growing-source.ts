/**
 * Follows the storage paths of Lotus and Damocles. A vanilla worker's paths are fixed, so a new path starts a new worker.
 * Paths are only appended: an unmounted store drops out of Damocles' scan, and must raise an alarm instead.
 */
import type { ActorId, SectorNumber } from '../../../domain/ids.ts';
import type { VanillaRequest } from '../../../domain/vanilla.ts';
import type { Log } from '../../../ports/log.ts';
import type { Holdings, VanillaResult, VanillaSource } from '../../../ports/vanilla.ts';

export interface GrowingSourceParts {
	readonly listPaths: () => Promise<readonly string[]>;
	readonly open: (paths: readonly string[]) => VanillaSource;
	readonly log: Log;
}

interface Worker {
	readonly source: VanillaSource;
	readonly paths: number;
	reads: number;
}

export class GrowingSource implements VanillaSource {
	readonly #parts: GrowingSourceParts;
	readonly #paths: string[];
	/** Includes replaced workers that are finishing their reads. */
	readonly #workers = new Set<Worker>();
	#current: Worker;
	#isListing = false;
	#hasWarned = false;

	/** New paths are appended to `paths`, so that its other readers see them too. */
	constructor(parts: GrowingSourceParts, paths: string[]) {
		this.#parts = parts;
		this.#paths = paths;
		this.#current = this.#open();
	}

	async *generate(request: VanillaRequest, signal: AbortSignal): AsyncIterable<VanillaResult> {
		const worker = this.#current;
		worker.reads++;
		try {
			yield* worker.source.generate(request, signal);
		} finally {
			worker.reads--;
		}
	}

	/** Calls must not overlap. A new path takes effect in the next call, because a hung mount can block the listing. */
	async holdings(miner: ActorId): Promise<Holdings> {
		if (this.#paths.length > this.#current.paths) this.#current = this.#open();
		if (!this.#isListing) void this.#list();
		for (const worker of this.#workers) {
			if (worker === this.#current || worker.reads > 0) continue;
			await worker.source.close();
			this.#workers.delete(worker);
		}
		return this.#current.source.holdings(miner);
	}

	folderOf(miner: ActorId, sector: SectorNumber): number | undefined {
		return this.#current.source.folderOf(miner, sector);
	}

	async close(): Promise<void> {
		await Promise.all([...this.#workers].map(({ source }) => source.close()));
	}

	#open(): Worker {
		const worker = { source: this.#parts.open([...this.#paths]), paths: this.#paths.length, reads: 0 };
		this.#workers.add(worker);
		return worker;
	}

	async #list(): Promise<void> {
		const { listPaths, log } = this.#parts;
		this.#isListing = true;
		try {
			const added = [...new Set(await listPaths()).difference(new Set(this.#paths))];
			if (added.length > 0) log.info({ paths: added }, 'found new storage paths');
			this.#paths.push(...added);
			this.#hasWarned = false;
		} catch (error) {
			if (!this.#hasWarned) log.warn({ error }, 'cannot check for new storage paths');
			this.#hasWarned = true;
		} finally {
			this.#isListing = false;
		}
	}
}

/**
 * The spool directory holds one file per partition within a total size limit. Unused spools, including those of a
 * previous run, are evicted oldest first.
 */

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type Manifest, manifestIndex } from '../../../codec/mesh/manifest.ts';
import { PosterError } from '../../../domain/errors.ts';
import { type WorkId, workIdOf } from '../../../domain/ids.ts';
import { mounts } from '../../../mounts/index.ts';
import type { Spool } from '../../../ports/vanilla.ts';
import { makeFolder } from '../../base/home/files.ts';

const NAME = /^([0-9a-f]{64})\.vanilla$/;

/** Slot i of a spool belongs to the i-th sector of the manifest. */
export function spoolOf(path: string, manifest: Manifest): Spool {
	return { path, slotOf: (sector) => manifestIndex(manifest, sector) };
}

export class SpoolFolder {
	readonly #folder: string;
	readonly #maxBytes: number;
	/** Least recently reserved first. */
	readonly #files = new Map<WorkId, { readonly bytes: number; inUse: boolean }>();

	private constructor(folder: string, maxBytes: number) {
		this.#folder = folder;
		this.#maxBytes = maxBytes;
	}

	/**
	 * Creates the directory if necessary. Adopts existing spools, or deletes them if `empty` is set. Rejects with
	 * `spool-io`.
	 */
	static async open(folder: string, maxBytes: number, { empty = false } = {}): Promise<SpoolFolder> {
		const spools = new SpoolFolder(folder, maxBytes);
		try {
			if (empty) await rm(folder, { recursive: true, force: true });
			await makeFolder(folder);
			await spools.#find();
		} catch (cause) {
			throw new PosterError('spool-io', `the spool folder ${folder} cannot be used`, {
				cause,
				advice: 'Check its permissions and the disk, or choose another one with [spool] path.',
			});
		}
		return spools;
	}

	/** The same directory, for small files that must neither evict a partition's spool nor take its room. */
	unaccounted(): SpoolFolder {
		return new SpoolFolder(this.#folder, Number.POSITIVE_INFINITY);
	}

	path(work: WorkId): string {
		return join(this.#folder, `${work}.vanilla`);
	}

	/** Reserves space until `release`. Rejects with `spool-full` or `spool-io`. */
	async reserve(work: WorkId, bytes: number): Promise<void> {
		const before = this.#files.get(work);
		this.#files.delete(work);
		for (const [oldest, file] of this.#files) {
			if (this.#used() + bytes <= this.#maxBytes) break;
			if (file.inUse) continue;
			this.#files.delete(oldest);
			try {
				await this.#remove(oldest);
			} catch (error) {
				// The file still occupies its space.
				this.#files.set(oldest, file);
				if (before !== undefined) this.#files.set(work, before);
				throw error;
			}
		}
		if (this.#used() + bytes > this.#maxBytes) {
			if (before !== undefined) this.#files.set(work, before);
			throw new PosterError('spool-full', 'the spool has no room for another partition', {
				advice: 'Raise [spool] max_bytes, or lower the number of proving slots.',
				meta: { usedBytes: this.#used(), maxBytes: this.#maxBytes },
			});
		}
		this.#files.set(work, { bytes, inUse: true });
	}

	/** Protects the file from eviction. Returns false if it does not exist. */
	use(work: WorkId): boolean {
		const file = this.#files.get(work);
		if (file !== undefined) file.inUse = true;
		return file !== undefined;
	}

	/** Deletes the file, or with `keep` makes it evictable. Rejects with `spool-io`. */
	async release(work: WorkId, keep: boolean): Promise<void> {
		const file = this.#files.get(work);
		if (keep) {
			if (file !== undefined) file.inUse = false;
			return;
		}
		await this.#remove(work);
		this.#files.delete(work);
	}

	async #remove(work: WorkId): Promise<void> {
		await mounts.rm(this.path(work)).catch((cause: Error) => {
			throw new PosterError('spool-io', `a spool file could not be removed: ${cause.message}`, { cause });
		});
	}

	#used(): number {
		return this.#files.values().reduce((used, { bytes }) => used + bytes, 0);
	}

	async #find(): Promise<void> {
		const found: { work: WorkId; bytes: number; changedMs: number }[] = [];
		for (const name of await mounts.readdir(this.#folder)) {
			const work = NAME.exec(name)?.[1];
			if (work === undefined) continue;
			const { size, mtimeMs } = await mounts.stat(join(this.#folder, name));
			found.push({ work: workIdOf(work), bytes: size, changedMs: mtimeMs });
		}
		found.sort((a, b) => a.changedMs - b.changedMs);
		for (const { work, bytes } of found) this.#files.set(work, { bytes, inUse: false });
	}
}

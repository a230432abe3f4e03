/**
 * Loads the manifests of the partitions to prefetch, one at a time and each only once. The core sends a new list with
 * every result. It can name thousands of partitions, and decoding them all would block the event loop for seconds.
 */
import type { Manifest } from '../../../codec/mesh/manifest.ts';
import type { EffectOf } from '../../../core/api.ts';
import { isPosterError } from '../../../domain/errors.ts';
import type { Hex32 } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Log } from '../../../ports/log.ts';
import type { ManifestStore } from '../chain/manifest-store.ts';
import type { PrefetchWork } from './prefetch-plan.ts';

type Wanted = EffectOf<'prefetch'>['works'];

export interface PrefetchLoaderPorts {
	readonly manifestStore: Pick<ManifestStore, 'get'>;
	readonly log: Log;
}

export class PrefetchLoader {
	readonly #ports: PrefetchLoaderPorts;
	readonly #prefetch: (works: readonly PrefetchWork[]) => void;
	/** The newest list. */
	#wanted: Wanted = [];
	/** By sector root. */
	readonly #manifests = new Map<Hex32, Manifest>();
	#loading = false;
	/** A manifest was loaded since the last `#passOn`. */
	#dirty = false;

	/** `prefetch` replaces the server's prefetch list. */
	constructor(ports: PrefetchLoaderPorts, prefetch: (works: readonly PrefetchWork[]) => void) {
		this.#ports = ports;
		this.#prefetch = prefetch;
	}

	/** Handles `prefetch`. Partitions with a loaded manifest are passed on at once, and the others after loading. */
	async load({ works }: Pick<EffectOf<'prefetch'>, 'works'>): Promise<void> {
		this.#wanted = works.slice(0, limits.vanillaWorks);
		this.#passOn();
		if (this.#loading) return;
		this.#loading = true;
		try {
			await this.#load();
		} catch (error) {
			// These sectors are still read on request.
			if (!isPosterError(error)) throw error;
			this.#ports.log.warn({ error, code: error.code }, 'cannot read a manifest for prefetching');
		} finally {
			this.#loading = false;
		}
		if (this.#dirty) this.#passOn();
	}

	stop(): void {
		this.#wanted = [];
	}

	/** Restarts when the list changes. Each read yields to the event loop. */
	async #load(): Promise<void> {
		let list: Wanted;
		do {
			list = this.#wanted;
			for (const { work } of list) {
				if (this.#manifests.has(work.sectorRoot)) continue;
				const manifest = await this.#ports.manifestStore.get(work.sectorRoot);
				if (manifest !== undefined) {
					this.#manifests.set(work.sectorRoot, manifest);
					this.#dirty = true;
				}
				if (list !== this.#wanted) break;
			}
		} while (list !== this.#wanted);
	}

	#passOn(): void {
		this.#dirty = false;
		const roots = new Set(this.#wanted.map(({ work }) => work.sectorRoot));
		for (const root of this.#manifests.keys()) if (!roots.has(root)) this.#manifests.delete(root);
		this.#prefetch(
			this.#wanted.flatMap(({ work, sectors }) => {
				const manifest = this.#manifests.get(work.sectorRoot);
				return manifest === undefined ? [] : [{ work, manifest, sectors }];
			}),
		);
	}
}

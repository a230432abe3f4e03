/**
 * `/poster/manifest/1`: the request is a 32-byte root, and the response is the manifest, or empty if the peer lacks it.
 * Any peer can serve a manifest, because the root authenticates it.
 */

import { hexToBytes } from '@noble/hashes/utils.js';
import { manifestRoot } from '../../../codec/mesh/manifest.ts';
import type { EffectOf, EventOf } from '../../../core/api.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import { type Hex32, hex32, type NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Needs } from '../../base/node-base.ts';
import type { ManifestStore } from './manifest-store.ts';

/** Timeout for fetching a manifest (at most 112 KiB) from one peer. */
const MANIFEST_ANSWER_MS = 5_000;
export const MANIFEST_PROTOCOL = '/poster/manifest/1';
const ROOT_BYTES = 32;

export interface ManifestExchangePorts extends Needs<'streams' | 'log'> {
	readonly manifestStore: ManifestStore;
}

export interface ManifestExchangeOptions {
	readonly enqueue: (event: EventOf<'manifest-held' | 'manifest-failed'>) => void;
}

export class ManifestExchange {
	readonly #ports: ManifestExchangePorts;
	readonly #options: ManifestExchangeOptions;

	constructor(ports: ManifestExchangePorts, options: ManifestExchangeOptions) {
		this.#ports = ports;
		this.#options = options;
	}

	serve(): void {
		const { streams, manifestStore } = this.#ports;
		streams.onCall(MANIFEST_PROTOCOL, ROOT_BYTES, async (_peer, root) => {
			if (root.length !== ROOT_BYTES) throw new PosterError('stream-bad-request', 'a manifest root must be 32 bytes');
			return (await manifestStore.bytes(hex32(root.toHex()))) ?? new Uint8Array(0);
		});
	}

	/**
	 * Reports the stored manifests to the core at startup, beginning with `first`. 3,000 partitions take half a minute.
	 */
	async reportStored(first: readonly Hex32[], signal: AbortSignal): Promise<void> {
		const roots = new Set(first);
		for await (const root of this.#ports.manifestStore.roots()) roots.add(root);
		for (const root of roots) {
			if (signal.aborted) return;
			await this.#report(root);
		}
	}

	/** Reports a stored manifest to the core. Returns false if it is not on disk. */
	async #report(root: Hex32): Promise<boolean> {
		const { manifestStore, log } = this.#ports;
		try {
			const manifest = await manifestStore.get(root);
			if (manifest === undefined) return false;
			const sectors = Bitfield.of(manifest.map(({ number }) => number));
			this.#options.enqueue({ type: 'manifest-held', root, sectors });
			return true;
		} catch (error) {
			if (!isPosterError(error)) throw error;
			log.warn({ error, code: error.code, root }, 'failed to read a stored manifest');
			return false;
		}
	}

	/** Effect `fetch-manifest`. */
	async fetch({ root, from }: EffectOf<'fetch-manifest'>): Promise<void> {
		if (await this.#report(root)) return;
		for (const peer of from) {
			if (await this.#fetchFrom(peer, root)) return;
		}
		this.#options.enqueue({ type: 'manifest-failed', root });
	}

	async #fetchFrom(peer: NodeId, root: Hex32): Promise<boolean> {
		const { streams, manifestStore, log } = this.#ports;
		try {
			const bytes = await streams.call(peer, MANIFEST_PROTOCOL, hexToBytes(root), {
				timeoutMs: MANIFEST_ANSWER_MS,
				maxResponseBytes: limits.manifestBytes,
			});
			if (bytes.length === 0) return false;
			if (manifestRoot(bytes) !== root) {
				log.warn({ peer, root }, 'a peer served a manifest that does not match its root');
				return false;
			}
			await manifestStore.putBytes(bytes);
			return await this.#report(root);
		} catch (error) {
			if (!isPosterError(error)) throw error;
			log.info({ code: error.code, peer, root }, 'failed to fetch a manifest');
			return false;
		}
	}
}

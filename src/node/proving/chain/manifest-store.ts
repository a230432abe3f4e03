/**
 * Stores manifests (the sector lists of partitions) by root. Claiming, verifying and submitting all need the manifest,
 * so it is persisted before it is announced.
 */
import { decodeManifest, encodeManifest, type Manifest, manifestRoot } from '../../../codec/mesh/manifest.ts';
import { setBounded } from '../../../domain/collections/bounded-map.ts';
import { PosterError } from '../../../domain/errors.ts';
import type { Hex32 } from '../../../domain/ids.ts';
import type { Store } from '../../../ports/store.ts';

/** Size of the decoded manifest cache. A full manifest takes 325 KB, so the cache takes at most 21 MB. */
export const MANIFESTS_DECODED = 64;
const PREFIX = 'm/';

export class ManifestStore {
	readonly #store: Store;
	/** LRU cache of decoded manifests. */
	readonly #decoded = new Map<Hex32, Manifest>();

	constructor(store: Store) {
		this.#store = store;
	}

	/** The stored roots in ascending order. */
	async *roots(): AsyncIterable<Hex32> {
		for await (const [key] of this.#store.entries(PREFIX)) yield key.slice(PREFIX.length) as Hex32;
	}

	/** The manifest in wire format. */
	async bytes(root: Hex32): Promise<Uint8Array | undefined> {
		return this.#store.get(PREFIX + root);
	}

	/** Treats a corrupt manifest as missing, because valid proofs would fail to verify against it. */
	async get(root: Hex32): Promise<Manifest | undefined> {
		const known = this.#decoded.get(root);
		if (known !== undefined) return this.#remember(root, known);
		const bytes = await this.bytes(root);
		if (bytes === undefined || manifestRoot(bytes) !== root) return undefined;
		return this.#remember(root, decodeManifest(bytes));
	}

	/** Like `get`, but rejects `manifest-missing`. Use it for manifests that the core believes are stored. */
	async require(root: Hex32): Promise<Manifest> {
		const manifest = await this.get(root);
		if (manifest !== undefined) return manifest;
		throw new PosterError('manifest-missing', `the manifest ${root} is not on disk`, { meta: { root } });
	}

	async put(manifest: Manifest): Promise<Hex32> {
		return this.putBytes(encodeManifest(manifest));
	}

	/** Stores a manifest in wire format. Throws `bad-cbor` if it is malformed. */
	async putBytes(bytes: Uint8Array): Promise<Hex32> {
		const root = manifestRoot(bytes);
		if (this.#decoded.has(root)) return root;
		const manifest = decodeManifest(bytes);
		await this.#store.write([{ type: 'put', key: PREFIX + root, value: bytes }]);
		this.#remember(root, manifest);
		return root;
	}

	async forget(root: Hex32): Promise<void> {
		this.#decoded.delete(root);
		await this.#store.write([{ type: 'del', key: PREFIX + root }]);
	}

	#remember(root: Hex32, manifest: Manifest): Manifest {
		setBounded(this.#decoded, root, manifest, MANIFESTS_DECODED);
		return manifest;
	}
}

import type { Write } from '../domain/write.ts';

export type { Write } from '../domain/write.ts';

/** Ordered key-value store of a node's home. Keys are ASCII text, values opaque bytes. */
export interface Store {
	get(key: string): Promise<Uint8Array | undefined>;
	/** Entries whose key starts with `prefix`, in key order. */
	entries(prefix: string): AsyncIterable<readonly [key: string, value: Uint8Array]>;
	/**
	 * Applies a batch atomically and resolves after fsync. Batches apply in call order. After `store-full` or `store-io`
	 * the batch may or may not be on disk, so the caller must write it again. After `store-corrupt` every write fails.
	 */
	write(batch: readonly Write[]): Promise<void>;
	close(): Promise<void>;
}

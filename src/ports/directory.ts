import type { ActorId, NodeId } from '../domain/ids.ts';

/** Finds storage nodes through the DHT. A key is a miner and a block of 1,024 sector numbers. */
export interface Directory {
	/**
	 * Sets the blocks that this node provides for the miner. Records of other blocks expire. Publishing repeats in the
	 * background at a bounded rate.
	 */
	provide(miner: ActorId, blocks: readonly number[]): void;
	/**
	 * Yields up to `limit` providers of a block within `timeoutMs`. A failed lookup yields nothing and does not reject.
	 */
	find(
		miner: ActorId,
		block: number,
		options: { readonly timeoutMs: number; readonly limit: number },
	): AsyncIterable<NodeId>;
}

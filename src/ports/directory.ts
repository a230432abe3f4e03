import type { ActorId, NodeId } from '../domain/ids.ts';

/** Finds storage nodes through the DHT. */
export interface Directory {
	/**
	 * Advertises this node as a holder of the miner and of these blocks of 1,024 sector numbers. Records of other blocks
	 * expire. Publishing repeats in the background at a bounded rate.
	 */
	provide(miner: ActorId, blocks: readonly number[]): void;
	/** Returns the other nodes that store sectors of the miner. A failed lookup returns those found so far. */
	find(miner: ActorId, timeoutMs: number): Promise<readonly NodeId[]>;
}

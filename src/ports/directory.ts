import type { ActorId, NodeId } from '../domain/ids.ts';

export interface RunningPeer {
	readonly id: NodeId;
	/** Changes when the member restarts, and so loses the records that it stored. */
	readonly incarnation: number;
}

/**
 * Finds the storage nodes of a miner through the DHT. A storage node publishes one record per miner. Provers of release
 * 0.1 look up a record per block instead. Here, a block is a range of 1,024 sector numbers.
 */
export interface Directory {
	/**
	 * Names the other members that are running. Records are stored on some of them, and move when these change.
	 * `areBlocksRead` is true while a prover may run release 0.1, and so needs the records of the blocks.
	 */
	setPeers(peers: readonly RunningPeer[], areBlocksRead: boolean): void;
	/**
	 * Advertises this node as a holder of the miner, unless `blocks` is empty. The blocks themselves are advertised only
	 * while `areBlocksRead` is true. Publishing goes on in the background at a bounded rate.
	 */
	provide(miner: ActorId, blocks: readonly number[]): void;
	/**
	 * Returns the other nodes that store sectors of the miner. It may also name a node that had some within the last two
	 * days. A failed lookup returns those found so far.
	 */
	find(miner: ActorId, timeoutMs: number): Promise<readonly NodeId[]>;
}

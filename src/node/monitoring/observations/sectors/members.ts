/** What this folder needs to know about the mesh. */
import type { Bitfield } from '../../../../domain/bitfield.ts';
import type { ActorId, NodeId } from '../../../../domain/ids.ts';

export interface Unindexed {
	/** The sectors that the other system's index lacks, or has in another store. */
	readonly sectors: Bitfield;
	/** The ids of its own stores that hold some of them, and what corrects its index. */
	readonly undeclared?: { readonly stores: readonly string[]; readonly advice: string | undefined };
	/** The paths that the other system's storage.json or config has stopped listing. They matter from its next start. */
	readonly paths: readonly { readonly node: string; readonly path: string }[];
}

export interface StorageMember {
	readonly id: NodeId;
	readonly name: string;
	readonly reachable: boolean;
	/** Its config has `storage.proxy`. */
	readonly hasProxy?: boolean;
	/** A request may first have to wait for a handshake. */
	readonly mayNeedDial: boolean;
	/** The version of its inventory. See `Notices`. */
	readonly version: string | undefined;
	/** The holdings that the member has published. The object keeps its identity until they change. */
	readonly listed: Pick<Bitfield, 'intersect'> | null;
}

export interface MinerMembers {
	readonly self: NodeId;
	/** All miners in the roster. */
	miners(): readonly ActorId[];
	storage(miner: ActorId): readonly StorageMember[];
	/** The other reachable chain nodes, highest epoch first. */
	chain(miner: ActorId): readonly NodeId[];
	/** The version of the chain nodes' reports. Undefined if this node polls them. */
	reportVersion(miner: ActorId): string | undefined;
	/** Whether the roster has a chain node for the miner, reachable or not. */
	hasChain(miner: ActorId): boolean;
	/** The storage paths of the miner's lotus-miner, if a member is attached to it. */
	lotusPaths(miner: ActorId): readonly string[];
	unindexed(miner: ActorId): Unindexed;
	/** As of the last view of this node's full node. */
	mode(miner: ActorId): string;
	epochMs(): number;
}

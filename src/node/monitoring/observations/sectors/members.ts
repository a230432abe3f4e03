/** What the sector watch needs to know about the mesh and the miner software. start.ts implements it. */
import type { Bitfield } from '../../../../domain/bitfield.ts';
import type { ActorId, NodeId } from '../../../../domain/ids.ts';
import type { Diagnosis } from '../../../../domain/monitoring/alarms.ts';
import type { Machines } from '../members/machines.ts';

/** Where the miner software's view of the storage differs from ours. See unindexed.ts. */
export interface Unindexed {
	/** The sectors that the miner software's index lacks, or has in another store. */
	readonly sectors: Bitfield;
	/** The ids of the software's own stores that hold some of those sectors, and the advice for correcting its index. */
	readonly undeclared?: { readonly stores: readonly string[]; readonly advice: string | undefined };
	/** Set if the software ignores those sectors for a trait of their files. */
	readonly ignores?: Pick<Diagnosis, 'reason' | 'advice'> | undefined;
	/** The paths that its storage.json or config no longer lists. It stops reading them at its next start. */
	readonly paths: readonly { readonly node: string; readonly path: string }[];
}

export interface StorageMember {
	readonly id: NodeId;
	readonly name: string;
	readonly reachable: boolean;
	/** Its config has `storage.proxy`. */
	readonly hasProxy?: boolean;
	/** True in a large mesh, where members connect on demand. A request then needs extra time for the handshake. */
	readonly mayNeedDial: boolean;
	/** The announced version of its inventory; see `Notices`. Without one, the node is asked at every poll. */
	readonly version: string | undefined;
	/** The holdings that the member has published. The object keeps its identity until they change. */
	readonly listed: Pick<Bitfield, 'intersect'> | null;
}

export interface MinerMembers {
	readonly self: NodeId;
	/** All miners in the roster. */
	miners(): readonly ActorId[];
	storage(miner: ActorId): readonly StorageMember[];
	/** The same object until a member's name or machine changes. */
	machines(): Machines;
	/** The other reachable chain nodes, highest epoch first. */
	chain(miner: ActorId): readonly NodeId[];
	/** The announced version of the chain nodes' reports. Undefined if this node must fetch the report at every poll. */
	reportVersion(miner: ActorId): string | undefined;
	/** Whether the roster has a chain node for the miner, reachable or not. */
	hasChain(miner: ActorId): boolean;
	/** The storage paths of the miner's lotus-miner, if a member is attached to it. */
	softwarePaths(miner: ActorId): readonly string[];
	unindexed(miner: ActorId): Unindexed;
	/** The miner's mode at this node's last view of the chain, or `unknown`. */
	mode(miner: ActorId): string;
	epochMs(): number;
}

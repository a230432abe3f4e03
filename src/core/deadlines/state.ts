import type { Bitfield } from '../../domain/bitfield.ts';
import type { ActorId, Hex32, NodeId, WorkId } from '../../domain/ids.ts';
import type { ChallengeKey, WorkItem } from '../../domain/work.ts';
import type { ChainView } from '../api.ts';
import type { ExtensionsState } from '../extensions/index.ts';
import type { MembershipState, Version } from '../membership/index.ts';
import { type Runtime, SortedMap, type StatementOf } from '../runtime/index.ts';

/**
 * One partition under one challenge. Higher modules keep their data about it in their own tables, keyed by `item.id`.
 */
export interface Partition {
	readonly item: WorkItem;
	readonly firstSeenAt: number;
	/** The announcer whose quota it counts against. Null if it came from the local chain view or an operator. */
	readonly addedBy: NodeId | null;
	/** The latest announcement from each chain node. */
	readonly announcers: SortedMap<NodeId, Version>;
	/** Retractions that are newer than their author's announcement. */
	readonly tombstones: SortedMap<NodeId, Version>;
	/** Whether the local full node shows the partition as due. */
	localView: 'agrees' | 'differs' | 'unknown';
	/** The local full node shows the partition in the deadline's PostSubmissions. */
	posted: boolean;
	/** Set while its miner has a backlog: the epochs by which it is ordered after its close (leases/planning/overload.ts). */
	postponed: number | null;
	/** Set for a request. `suppliers` are the requesters that have its vanilla proofs. `leftMs` is the last listed time. */
	request?: { readonly dueAt: number; readonly leftMs: number; readonly suppliers: readonly NodeId[] };
}

/** Read-only queries that keep partitions in use from being evicted. The caller supplies them. */
export interface Usage {
	/** This node is working on the partition. */
	hasJob(partition: Partition): boolean;
	/** Its job needs no more sectors. */
	hasGathered(partition: Partition): boolean;
	hasResult(partition: Partition): boolean;
	hasLiveMessage(partition: Partition): boolean;
}

export interface Announcements {
	/** This node's announcements that are waiting for their turn. */
	pending: SortedMap<ChallengeKey, { readonly dueAt: number; readonly works: readonly WorkId[] }>;
	/** Announcements and tombstones, by challenge and then by identity. */
	statements: SortedMap<ChallengeKey, SortedMap<string, StatementOf<'ann'> | StatementOf<'tomb'>>>;
}

export interface ManifestEntry {
	/** Null until the manifest is stored here. */
	sectors: Bitfield | null;
	fetching: boolean;
	/** When a failed fetch may be repeated. If no partition uses the manifest, when it may be deleted. */
	retryAt: number;
	tries: number;
}

export interface ChainViews {
	readonly views: SortedMap<ActorId, ChainView>;
	/** When each miner's first view of its latest epoch arrived. */
	readonly firstViewAt: SortedMap<ActorId, number>;
	/** Heads received since each miner's last complete view, and when the first of them arrived. */
	readonly unread: SortedMap<ActorId, { readonly heads: number; readonly since: number }>;
	/** False from `chain-lost` until the next view. */
	reachable: boolean;
}

export interface DeadlinesState {
	readonly partitions: SortedMap<WorkId, Partition>;
	/** Partitions removed in the current step, until `takeRetired` collects them. */
	readonly retired: WorkId[];
	readonly announcements: Announcements;
	readonly manifests: SortedMap<Hex32, ManifestEntry>;
	readonly chain: ChainViews;
	/** The miners in watch mode. Their deadlines are followed, but not proven. */
	watchedMiners: readonly ActorId[];
}

/** Everything that this module can see. It changes a lower module's state only through that module's functions. */
export type DeadlinesContext = Runtime &
	Pick<MembershipState, 'identity' | 'roster' | 'peers'> &
	ExtensionsState &
	DeadlinesState;

/** The part of the context that one function needs. */
export type Uses<K extends keyof DeadlinesContext> = Runtime & Pick<DeadlinesContext, K>;

/** The partition table, and what is deleted together with a partition. */
export type Tables = Uses<'partitions' | 'retired' | 'announcements' | 'manifests'>;

export function createDeadlinesState(): DeadlinesState {
	return {
		partitions: new SortedMap(),
		retired: [],
		announcements: { pending: new SortedMap(), statements: new SortedMap() },
		manifests: new SortedMap(),
		chain: { views: new SortedMap(), firstViewAt: new SortedMap(), unread: new SortedMap(), reachable: false },
		watchedMiners: [],
	};
}

/**
 * What the rest of the node can learn about miners' sectors: their state on chain, their copies and their health. In
 * this folder, a "holder" of a sector is a storage node that has a copy of it.
 */

import { z } from 'zod';
import type { SectorFailure } from '../../../../codec/mesh/vanilla.ts';
import type { Bitfield } from '../../../../domain/bitfield.ts';
import type { DeadlineInfo, MinerInfo, PartitionState, TipSet } from '../../../../domain/chain/chain.ts';
import type { ActorId, Hex32 } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { count, isSmall, list, text, u53 } from '../../../base/messaging/bounds.ts';
import { optional } from '../../../base/messaging/fields.ts';
import { speed } from '../../../proving/storage/sector-queries.ts';

export interface Health {
	/** Cached, and available on every node. A miner is absent until a chain node has read it. */
	summaries(): readonly MinerSummary[];
	/** Cached. Undefined without a full node and before the first read. It may lag the head by a few epochs. */
	state(miner: ActorId): MinerState | undefined;
	/** Challenges live sectors on all their holders. Rejects with `chain-…` or the signal's reason. */
	check(miner: ActorId, sectors: Bitfield, options: CheckOptions): Promise<CheckResult>;
}

export type StoreIdOf = (path: Pick<PathSummary, 'id' | 'node' | 'path'>) => string | null;

export interface Stores {
	/**
	 * The miner's sectors in each store that a member has listed in full, by the id in sectorstore.json. A store without
	 * one is left out, unless `idOf` gives it an id.
	 */
	stores(miner: ActorId, signal: AbortSignal, idOf?: StoreIdOf): Promise<ReadonlyMap<string, Bitfield>>;
	/** The paths of the storage nodes that run. Empty without a full node. */
	runningPaths(miner: ActorId): readonly Pick<PathSummary, 'node' | 'path' | 'problem'>[];
}

export interface MinerState {
	readonly miner: ActorId;
	readonly head: TipSet;
	readonly info: MinerInfo;
	readonly current: DeadlineInfo;
	/** Quality-adjusted, in bytes. Undefined until the full node has reported it. */
	readonly power: bigint | undefined;
	/** Every deadline of the proving period, in the order of its index. */
	readonly deadlines: readonly DeadlineSectors[];
}

/** The epochs of a deadline's open window, or else of its next one. */
const DeadlineTimes = z.object({
	index: count,
	faultCutoff: z.int32(),
	challenge: z.int32(),
	open: z.int32(),
	close: z.int32(),
});
export type DeadlineTimes = Readonly<z.infer<typeof DeadlineTimes>>;

export interface DeadlineSectors extends DeadlineTimes {
	/** The same array is reused while its sectors do not change, so a caller can detect a change with `!==`. */
	readonly partitions: readonly PartitionState[];
	/** The partitions that a dispute has made faulty since the deadline last closed (chain/disputes.ts). */
	readonly disputed?: readonly number[] | undefined;
	/** Partitions proven in the open window. */
	readonly proven: Bitfield;
}

const SectorCounts = z.object({
	/** Includes terminated sectors. */
	all: count,
	live: count,
	active: count,
	/** Includes recovering sectors. */
	faulty: count,
	recovering: count,
});
export type SectorCounts = Readonly<z.infer<typeof SectorCounts>>;

/** Counts of live sectors. A copy is usable if its node and path are up and it did not fail its last check. */
const Coverage = z.object({
	/** No usable copy. */
	noHolder: count,
	/** Exactly one usable copy. Paths with the same sectorstore.json id count as one, and proxy storage adds none. */
	oneHolder: count,
	/** No usable copy, and due to be proven: not faulty, or recovering. Excludes `arriving`. */
	atRisk: count,
	/** New or updated sectors whose files may still be on their way; see arrivals.ts. Absent if there are none. */
	arriving: count.exactOptional(),
	/** Usable only through proxy storage, which needs the miner software. Absent if there are none. */
	onlyProxied: count.exactOptional(),
	/** By node name: the sectors that only this node can serve. */
	lostWith: z.record(text, count).refine(isSmall),
	/**
	 * By node name: the further sectors that other nodes read from its machine, through a mount or the miner software.
	 * Absent if there are none.
	 */
	alsoLostWithMachine: z.record(text, count).refine(isSmall).exactOptional(),
});
export type Coverage = Readonly<z.infer<typeof Coverage>>;

const DeadlineSummary = z.object({
	...SectorCounts.shape,
	...Coverage.shape,
	...DeadlineTimes.shape,
	partitions: count,
	/** Partitions that have sectors to prove. */
	duePartitions: count,
	provenPartitions: count,
	/** The partitions in which no live sector has a usable copy. Absent if there are none. */
	unreadablePartitions: z.array(count).max(limits.queryItems).exactOptional(),
});
export type DeadlineSummary = Readonly<z.infer<typeof DeadlineSummary>>;

const PathSummary = z.object({
	node: text,
	/** Null if the node does not report its paths. */
	path: optional,
	/** From sectorstore.json. */
	id: optional,
	/** Why the path cannot be read. */
	problem: optional,
	/** The other member from whose machine the node reads the path. Absent if there is none. */
	servedBy: text.exactOptional(),
	/** Includes sectors that are not live. */
	sectors: count,
	/** Absent until the node has read from the path. */
	speed,
});
export type PathSummary = Readonly<z.infer<typeof PathSummary>>;

const PrecheckCoverage = z.object({
	/** Live sectors that were pre-checked within the last `epochs`. */
	checked: count,
	/** The sectors that one pass does not reach, in deadlines where the challenge interrupted the last two passes. */
	behind: count,
	epochs: count,
});
export type PrecheckCoverage = Readonly<z.infer<typeof PrecheckCoverage>>;

/** Plain JSON. Chain nodes send it in their answer to the `miner` query. */
export const MinerSummary = z.object({
	...SectorCounts.shape,
	...Coverage.shape,
	/** Such as `f01000`. */
	miner: text,
	minerId: u53,
	/** The head at which the state was read. */
	epoch: z.int32(),
	sectorSize: u53,
	proofType: count,
	partitionSectors: count,
	periodStart: z.int32(),
	provingPeriod: count,
	currentDeadline: count,
	/** The power that the chain credits now, so without faulty sectors. Absent if the chain node does not report it. */
	qualityAdjustedBytes: z.number().min(0).exactOptional(),
	/** Every deadline of the proving period, in the order of its index. */
	deadlines: list(DeadlineSummary, limits.queryItems),
	/** Empty on a member that does not work for the miner, because such a member may not see the paths. */
	paths: list(PathSummary, limits.queryItems),
	/** The names of the storage nodes that serve sectors. Set only when `paths` is withheld; use `holdersOf`. */
	holders: list(text, limits.rosterPeers).exactOptional(),
	/** Absent if no chain node has pre-checked the miner lately. */
	precheck: PrecheckCoverage.exactOptional(),
});
export type MinerSummary = Readonly<z.infer<typeof MinerSummary>>;

export interface CheckOptions {
	readonly signal: AbortSignal;
	/** Fresh random bytes by default. */
	readonly randomness?: Hex32;
	readonly progress?: (checked: number) => void;
}

export interface CheckResult {
	/** Sectors for which at least one holder generated a valid vanilla proof. */
	readonly good: Bitfield;
	readonly bad: Bitfield;
	/** One per failed copy, even if another copy is good. Every bad sector has at least one. */
	readonly problems: readonly SectorProblem[];
}

export interface SectorProblem {
	readonly sector: number;
	readonly node: string | null;
	readonly path: string | null;
	readonly cause: SectorFailure;
	readonly detail: string;
}

/** What the rest of the node can learn about miners' sectors: their state on chain, their copies and their health. */
import type { SectorFailure } from '../../../../codec/vanilla.ts';
import type { Bitfield } from '../../../../domain/bitfield.ts';
import type { DeadlineInfo, MinerInfo, PartitionState, TipSet } from '../../../../domain/chain.ts';
import type { ActorId, Hex32 } from '../../../../domain/ids.ts';
import type { PathSpeed } from '../../../../ports/vanilla.ts';

export interface Health {
	/** Cached, and available on every node. A miner is absent until a chain node has read it. */
	summaries(): readonly MinerSummary[];
	/** Cached. Undefined without a full node and before the first read. It may lag the head by a few epochs. */
	state(miner: ActorId): MinerState | undefined;
	/** Challenges live sectors on all their holders. Rejects with `chain-…` or the signal's reason. */
	check(miner: ActorId, sectors: Bitfield, options: CheckOptions): Promise<CheckResult>;
}

export interface MinerState {
	readonly miner: ActorId;
	readonly head: TipSet;
	readonly info: MinerInfo;
	readonly current: DeadlineInfo;
	/** By index. */
	readonly deadlines: readonly DeadlineSectors[];
}

/** The epochs of a deadline's open window, or else of its next one. */
export interface DeadlineTimes {
	readonly index: number;
	readonly faultCutoff: number;
	readonly challenge: number;
	readonly open: number;
	readonly close: number;
}

export interface DeadlineSectors extends DeadlineTimes {
	/** The array keeps its identity while its sectors do not change. */
	readonly partitions: readonly PartitionState[];
	/** Partitions proven in the open window. */
	readonly proven: Bitfield;
}

export interface SectorCounts {
	/** Includes terminated sectors. */
	readonly all: number;
	readonly live: number;
	readonly active: number;
	/** Includes recovering sectors. */
	readonly faulty: number;
	readonly recovering: number;
}

/** Counts of live sectors. A copy is usable if its node and path are up and it did not fail its last check. */
export interface Coverage {
	/** No usable copy. */
	readonly noHolder: number;
	/** Exactly one usable copy. Paths with the same sectorstore.json id count as one. */
	readonly oneHolder: number;
	/** No usable copy, and due to be proven: not faulty, or recovering. */
	readonly atRisk: number;
	/** By node name: the sectors that only this node can serve. */
	readonly lostWith: Readonly<Record<string, number>>;
}

export interface DeadlineSummary extends DeadlineTimes, SectorCounts, Coverage {
	readonly partitions: number;
	/** Partitions that have sectors to prove. */
	readonly duePartitions: number;
	readonly provenPartitions: number;
}

export interface PathSummary {
	readonly node: string;
	/** Null if the node does not report its paths. */
	readonly path: string | null;
	/** From sectorstore.json. */
	readonly id: string | null;
	/** Includes sectors that are not live. */
	readonly sectors: number;
	/** Why the path cannot be read. */
	readonly problem: string | null;
	/** Absent until the node has read from the path, and for releases before 0.4. */
	readonly speed?: PathSpeed;
}

export interface PrecheckCoverage {
	/** Live sectors that were pre-checked within the last `epochs`. */
	readonly checked: number;
	/** Sectors that a pass omits, in deadlines whose last two passes were cut short by the challenge. */
	readonly behind: number;
	readonly epochs: number;
}

/** Plain JSON. */
export interface MinerSummary extends SectorCounts, Coverage {
	/** Such as `f01000`. */
	readonly miner: string;
	readonly minerId: number;
	/** The head at which the state was read. */
	readonly epoch: number;
	readonly sectorSize: number;
	readonly proofType: number;
	readonly partitionSectors: number;
	readonly periodStart: number;
	readonly provingPeriod: number;
	readonly currentDeadline: number;
	/** The power that the chain credits now, so without faulty sectors. Absent if the chain node does not report it. */
	readonly qualityAdjustedBytes?: number;
	/** By index. */
	readonly deadlines: readonly DeadlineSummary[];
	/** Empty on a member that does not work for the miner. It gets only the names of the `holders`. */
	readonly paths: readonly PathSummary[];
	readonly holders?: readonly string[];
	/** Absent if no chain node has pre-checked the miner lately. */
	readonly precheck?: PrecheckCoverage;
}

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

/** Chain state as a full node reports it. Epochs come from the chain, never from the wall clock. */
import type { Bitfield } from './bitfield.ts';
import type { AttoFil, CidText, DeadlineIndex, Epoch, Hex32, SectorNumber } from './ids.ts';
import type { PoStProofType } from './proof.ts';

/** Ordered block CIDs of a tipset. */
export type TipSetKey = readonly CidText[];

export interface TipSet {
	readonly key: TipSetKey;
	readonly height: Epoch;
	readonly parents: TipSetKey;
	readonly parentBaseFee: AttoFil;
	/** Unix seconds of the first block. */
	readonly timestamp: number;
}

export interface HeadChange {
	readonly type: 'current' | 'apply' | 'revert';
	readonly tipSet: TipSet;
}

/** `dline.Info` of go-state-types. It is the only source of the proving period's constants. */
export interface DeadlineInfo {
	readonly currentEpoch: Epoch;
	readonly periodStart: Epoch;
	readonly index: DeadlineIndex;
	readonly open: Epoch;
	readonly close: Epoch;
	readonly challenge: Epoch;
	readonly faultCutoff: Epoch;
	readonly periodDeadlines: number;
	readonly provingPeriod: number;
	readonly challengeWindow: number;
	readonly challengeLookback: number;
	readonly faultDeclarationCutoff: number;
}

export interface DeadlineState {
	/** Partitions proven in the deadline that is open now. Emptied at close. */
	readonly postSubmissions: Bitfield;
	readonly disputableProofCount: number;
}

export interface PartitionState {
	readonly all: Bitfield;
	readonly faulty: Bitfield;
	readonly recovering: Bitfield;
	readonly live: Bitfield;
	readonly active: Bitfield;
}

export const SECTOR_SETS = ['all', 'live', 'active', 'faulty', 'recovering'] as const;

export function isSamePartitions(a: readonly PartitionState[], b: readonly PartitionState[]): boolean {
	if (a === b) return true;
	return a.length === b.length && a.every((one, i) => SECTOR_SETS.every((set) => b[i]?.[set].equals(one[set])));
}

export interface SectorOnChain {
	readonly number: SectorNumber;
	readonly sealProof: number;
	readonly sealedCid: CidText;
	readonly commR: Hex32;
	readonly updated: boolean;
	/** When the chain accepted the present replica, or later if an updated sector was extended. 0 for a genesis sector. */
	readonly replicaEpoch: number;
	readonly expiration: number;
}

export interface MinerInfo {
	readonly owner: string;
	readonly worker: string;
	/** A proposed worker. The chain applies the change by itself, at the first deadline close from `epoch` on. */
	readonly workerChange?: { readonly to: string; readonly epoch: number };
	readonly controlAddresses: readonly string[];
	readonly windowPoStProofType: PoStProofType;
	readonly sectorSize: number;
	readonly partitionSectors: number;
}

/** What the election of one epoch uses. The powers are quality-adjusted bytes. */
export interface MiningBase {
	readonly minerPower: bigint;
	readonly networkPower: bigint;
	readonly isEligible: boolean;
}

export interface ActorState {
	readonly nonce: number;
	readonly balance: AttoFil;
}

export interface MessageLookup {
	/** The CID that landed. It differs from the requested CID if the message was replaced. */
	readonly message: CidText;
	readonly exitCode: number;
	readonly gasUsed: number;
	/** The execution tipset, which follows the tipset that includes the message. */
	readonly tipSet: TipSetKey;
	readonly height: Epoch;
}

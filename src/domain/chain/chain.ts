/** Chain state as a full node reports it. Epochs come from the chain, never from the wall clock. */
import type { Bitfield } from '../bitfield.ts';
import {
	type AttoFil,
	type CidText,
	type DeadlineIndex,
	deadlineIndex,
	type Epoch,
	epoch,
	type Hex32,
	type SectorNumber,
} from '../ids.ts';
import type { PoStProofType } from '../proofs/proof.ts';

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

/**
 * The deadline that is open at `currentEpoch`, as the miner actor computes it. A full node reports the deadline that cron
 * last recorded, and moves it to the next proving period if it has closed (Lotus `StateMinerProvingDeadline`). That
 * happens after a null round at a deadline's last epoch, and for a miner without sectors.
 */
export function openDeadline(info: DeadlineInfo): DeadlineInfo {
	const steps = Math.floor((info.currentEpoch - info.open) / info.challengeWindow);
	const periods = Math.floor((info.index + steps) / info.periodDeadlines);
	const shifted = (at: Epoch): Epoch => epoch(at + steps * info.challengeWindow);
	return {
		...info,
		periodStart: epoch(info.periodStart + periods * info.provingPeriod),
		index: deadlineIndex(info.index + steps - periods * info.periodDeadlines),
		open: shifted(info.open),
		close: shifted(info.close),
		challenge: shifted(info.challenge),
		faultCutoff: shifted(info.faultCutoff),
	};
}

export interface DeadlineState {
	/** Partitions proven in the deadline that is open now. Emptied at close, or one tipset later after a null round. */
	readonly postSubmissions: Bitfield;
	/** The unverified proofs of its last window. Each successful dispute removes one. Absent if the full node omits it. */
	readonly disputableProofs?: number;
}

export interface PartitionState {
	readonly all: Bitfield;
	readonly faulty: Bitfield;
	readonly recovering: Bitfield;
	readonly live: Bitfield;
	readonly active: Bitfield;
}

export const SECTOR_SETS = ['all', 'live', 'active', 'faulty', 'recovering'] as const;

/** Live - Faulty + Recovering: what the miner actor verifies (builtin-actors `submit_windowed_post`). */
export function sectorsToProve({ live, faulty, recovering }: PartitionState): Bitfield {
	return live.subtract(faulty).union(recovering);
}

/**
 * Whether `sectorsToProve` has any sector. The sizes are enough, because every recovering sector is also faulty, and
 * every faulty sector is also live.
 */
export function hasSectorsToProve({ live, faulty, recovering }: PartitionState): boolean {
	return live.size - faulty.size + recovering.size > 0;
}

/** Whether `sectorsToProve` has this live sector. It builds no set, so it suits a loop over millions of sectors. */
export function needsProof({ faulty, recovering }: PartitionState, sector: number): boolean {
	return !faulty.has(sector) || recovering.has(sector);
}

export function isSamePartitions(a: readonly PartitionState[], b: readonly PartitionState[]): boolean {
	if (a === b) return true;
	return a.length === b.length && a.every((one, i) => SECTOR_SETS.every((set) => b[i]?.[set].equals(one[set])));
}

export interface SectorOnChain {
	readonly number: SectorNumber;
	readonly sealedCid: CidText;
	readonly commR: Hex32;
	readonly updated: boolean;
	/** When the chain accepted the present replica, or later if an updated sector was extended. 0 for a genesis sector, or if unknown. */
	readonly replicaEpoch: number;
	/** 0 if unknown. */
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

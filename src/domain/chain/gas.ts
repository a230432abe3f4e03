/**
 * Predicts the gas limit of a proof that the full node has not estimated. The prediction errs upwards.
 * docs/development/benchmarks.md has the measurements that the constants cover.
 *
 * A proof that changes no sector costs about `limits.postGas`. The rest is for sectors that it skips or recovers. In
 * the tables of gas below, `base` is paid once, and the other fields for each sector, day or tree node.
 */

import { Bitfield } from '../bitfield.ts';
import { limits } from '../limits.ts';
import type { PartitionState, SectorOnChain } from './chain.ts';
import { PROVING_PERIOD_EPOCHS } from './chain-timing.ts';

/** Lotus sets a gas limit this far above the gas used. */
const OVERESTIMATION = 1.25;
export const BLOCK_GAS_LIMIT = 10_000_000_000;
/**
 * The gas for one run of consecutive sector numbers. The actor stores a deadline's partitions in a tree, and every
 * proof decodes and writes the bitfields of all partitions in its tree node.
 */
const RUN_GAS = 10_000;
/** builtin-actors `DEADLINE_PARTITIONS_AMT_BITWIDTH` is 3. */
const PARTITIONS_PER_NODE = 8;
/** The actor loads sectors from a tree of width 32. */
const LOAD = { leaf: 1_200_000, branch: 500_000, sector: 20_000 };
/** Skipping a sector that was declared recovered retracts that declaration. */
const RETRACTION = { base: 1_000_000, sector: 35_000 };
/** A sector that loses or regains its power moves in the expiration queue, which has one entry per day. */
const POWER_CHANGE = { base: 16_000_000, day: 3_800_000, sector: 90_000 };
/** The FVM's price of verifying a WindowPoSt (ref-fvm `price_list.rs`). */
const VERIFICATION = { base: 117_680_921, sector: 43_780 };

/** What the gas of a partition's proof depends on, besides its sector numbers. */
export interface PartitionShape {
	/** The number of its sectors, including faulty and terminated ones. */
	readonly size: number;
	/** The number of days on which its sectors expire. */
	readonly expiryDays: number;
	/** The same for the sectors that its next proof recovers, if they are known. */
	readonly recoveryDays?: number;
	/** Its `storedRuns`, if its neighbours are known. */
	readonly runs?: number;
}

type Expiring = Pick<SectorOnChain, 'number' | 'expiration'>;

/** What a proof does to its partition. A number stands for that many sectors in the most expensive places. */
export interface ProofEffects {
	/** Healthy sectors that it skips. */
	readonly faults?: Bitfield | number;
	/** Recovering sectors that it skips. */
	readonly retracted?: Bitfield;
	/** Recovering sectors that it proves. The chain verifies a proof that has any. */
	readonly recovered?: Bitfield;
}

/** `sectors` are the partition's due sectors, including the skipped ones. */
export function proofGas(sectors: Bitfield, shape: PartitionShape, effects: ProofEffects = {}): number {
	const { size, expiryDays, recoveryDays = expiryDays, runs = 0 } = shape;
	const { faults = 0, retracted = Bitfield.empty, recovered = Bitfield.empty } = effects;
	const powerChangeGas = (count: number, days: number): number =>
		count === 0 ? 0 : POWER_CHANGE.base + POWER_CHANGE.day * Math.min(count, days) + POWER_CHANGE.sector * count;
	const faultCount = typeof faults === 'number' ? faults : faults.size;
	let gas = RUN_GAS * Math.max(runs, sectors.runCount) + powerChangeGas(faultCount, expiryDays);
	if (retracted.size > 0) gas += RETRACTION.base + RETRACTION.sector * retracted.size;
	// To verify a proof with recoveries, the actor loads all its sectors. Otherwise it loads only the skipped ones.
	const verificationGas = VERIFICATION.base + VERIFICATION.sector * size;
	if (recovered.size > 0) gas += loadGas(sectors) + powerChangeGas(recovered.size, recoveryDays) + verificationGas;
	else if (typeof faults === 'number') gas += loadGas(sectors, faults) + loadGas(retracted);
	else gas += loadGas(faults.union(retracted));
	return Math.min(BLOCK_GAS_LIMIT, limits.postGas + Math.ceil(OVERESTIMATION * gas));
}

/** The shape of a partition of `size` sectors. `listed` are those that matter to its next proof. */
export function shapeOf(size: number, listed: readonly Expiring[], recovering: Bitfield): PartitionShape {
	const recovered = listed.filter(({ number }) => recovering.has(number));
	return { size, expiryDays: countDays(listed), recoveryDays: countDays(recovered) };
}

/** The runs of sector numbers that the actor rewrites with the deadline's partition `index`. */
export function storedRuns(partitions: readonly PartitionState[], index: number): number {
	const first = index - (index % PARTITIONS_PER_NODE);
	return partitions.slice(first, first + PARTITIONS_PER_NODE).reduce((sum, one) => sum + runsOf(one), 0);
}

/** Cache of `runsOf`. Funds are checked at every head, and an unchanged partition is the same object each time. */
const countedRuns = new WeakMap<PartitionState, number>();

function runsOf(partition: PartitionState): number {
	const { all, live, faulty, recovering } = partition;
	const count = (): number => all.runCount + all.subtract(live).runCount + faulty.runCount + recovering.runCount;
	return countedRuns.getOrInsertComputed(partition, count);
}

function countDays(sectors: readonly Expiring[]): number {
	return new Set(sectors.map(({ expiration }) => Math.floor(expiration / PROVING_PERIOD_EPOCHS))).size;
}

/** The most gas that loading `count` of the sectors uses. */
function loadGas(sectors: Bitfield, count: number = sectors.size): number {
	if (count === 0) return 0;
	const nodes = (width: number): number => Math.min(count, countNodes(sectors, width));
	return LOAD.sector * count + LOAD.leaf * nodes(32) + LOAD.branch * nodes(32 * 32);
}

/** The number of tree nodes that hold the sectors, if each node covers `width` sector numbers. */
function countNodes({ runs }: Bitfield, width: number): number {
	let count = 0;
	let firstUncounted = 0;
	for (const { start, end } of runs) {
		const endNode = Math.ceil(end / width);
		count += endNode - Math.max(firstUncounted, Math.floor(start / width));
		firstUncounted = endNode;
	}
	return count;
}

/**
 * Finds a partition's latest start: the moment at which a prover must stop waiting for missing sectors. It depends on
 * the load, which is all the unproven partitions that need the same slots. `neededMs` gives the time for those, and
 * `isLatestStart` compares it with the time until the safety margin, which begins at epoch 152 in the example.
 *
 * Invariant: if the slots work from the latest start on, every unproven partition ends before its safety margin.
 *
 * Example: two slots need 10 epochs per proof. Three partitions take them 20 epochs, so the latest start is 152 - 20 =
 * 132. If another miner has two partitions that close 5 epochs later, all five take 30, and it is 157 - 30 = 127.
 */

import { limits } from '../../../domain/limits.ts';
import { type Partition, recentPartitions } from '../../deadlines/index.ts';
import { isWithin, longEpochMs, type Runtime, shortEpochMs } from '../../runtime/index.ts';
import { nodeProofMs } from '../../slots/index.ts';
import type { LeasesContext, Uses } from '../state.ts';
import { closingBy, createTally, poolMs, poolsOf, type SlotPool, type Tally } from './pools.ts';

/** The load during one run of the rules. It is computed lazily, because most runs do not need it. */
export interface Load {
	readonly partitions: readonly Partition[];
	/** The partitions, grouped by the slots that accept them (pools.ts). Null until it is needed. */
	tally: Tally | null;
	/** Cache of `delaysUnproven`, by tier. */
	readonly tight: boolean[];
	/** The number of partitions that wait for a better proof. */
	reopened?: number;
}

export function currentLoad(
	state: Uses<'partitions'>,
	partitions: readonly Partition[] = recentPartitions(state),
): Load {
	return { partitions, tally: null, tight: [] };
}

function poolsFor(state: LeasesContext, partition: Partition, load: Load): readonly SlotPool[] {
	load.tally ??= createTally(state, load.partitions);
	return poolsOf(state, load.tally, partition);
}

/**
 * The time that the eligible slots need for all partitions closing no later than this one; at least one proof. Later
 * deadlines run afterwards (docs/development/adr/0012), and add whatever does not fit before their own close.
 * `extraProofs` go first, but at most one in each slot.
 */
export function neededMs(state: LeasesContext, partition: Partition, load: Load, extraProofs = 0): number {
	const epochMs = shortEpochMs(state.clock);
	let ms = 0;
	for (const pool of poolsFor(state, partition, load)) {
		const extra = Math.min(extraProofs, Math.max(1, pool.slots.length));
		ms = Math.max(ms, poolMs(state, pool, partition, 1 + extra));
		for (const [close, proofs] of pool.dueBy) {
			const closesLaterByMs = Math.max(0, close - partition.item.close) * epochMs;
			ms = Math.max(ms, poolMs(state, pool, partition, proofs + extra) - closesLaterByMs);
		}
	}
	return ms;
}

/**
 * True from `aheadMs` before the latest start. The length of an epoch is only estimated. With the default, the high
 * estimate, the moment comes later, so no sector is skipped too soon. A rule that starts an extra proof passes the low
 * estimate instead, so that it errs on the early side.
 */
export function isLatestStart(
	state: LeasesContext,
	partition: Partition,
	load: Load,
	epochMs: number = longEpochMs(state.clock),
	aheadMs = 0,
): boolean {
	return mustStart(state, partition, neededMs(state, partition, load) + aheadMs, limits.marginEpochs, epochMs);
}

/** True once work that takes `ms` must start, to end `marginEpochs` before the partition's close. */
export function mustStart(
	state: Runtime,
	{ item }: Partition,
	ms: number,
	marginEpochs: number,
	epochMs: number = longEpochMs(state.clock),
): boolean {
	return isWithin(state, item.close - marginEpochs, ms, epochMs) ?? false;
}

/**
 * True from one proof before the latest start. The deadline then needs every slot, including those in which the
 * partition has failed.
 */
export function needsEverySlot(state: LeasesContext, partition: Partition, load: Load): boolean {
	return isLatestStart(state, partition, load, shortEpochMs(state.clock), nodeProofMs(state, partition));
}

/**
 * How many proofs in a row each local slot must make within `leftMs`, for all partitions that close no later than this
 * one. The peers take as many as they can finish in that time. At least one.
 */
export function ownRounds(state: LeasesContext, partition: Partition, load: Load, leftMs: number): number {
	const rounds = poolsFor(state, partition, load).map((pool) => {
		const waiting = closingBy(pool, partition.item.close);
		const peerSlots = pool.slots.filter(({ holder }) => holder !== state.config.self);
		const ownSlots = Math.max(1, pool.slots.length - peerSlots.length);
		let peerProofs = 0;
		for (const { proofMs } of peerSlots) peerProofs += Math.floor(leftMs / Math.max(1, proofMs(partition)));
		return Math.ceil((waiting.length - Math.max(0, peerProofs)) / ownSlots);
	});
	return Math.max(1, ...rounds);
}

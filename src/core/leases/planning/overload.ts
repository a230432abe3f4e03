/**
 * What happens when more is due than the slots can prove. The operator gets an alarm. The miner that causes the overload
 * has a backlog, which waits for the other miners' partitions that it would make late (docs/development/adr/0012).
 *
 * Example: the one slot has time for 7 proofs. Miner A has 10 partitions that close at 160, and B has one that closes at
 * 162. A's are ordered as if they closed at 163, so that B loses nothing.
 *
 * A pool is a set of slots with the partitions that depend on them (pools.ts). Housekeeping calls `checkOverload`,
 * which looks in each pool for overruns: closes by which more is due than fits.
 */

import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { compareCloses, type Partition, postpone, recentPartitions, tierOf } from '../../deadlines/index.ts';
import { hasQuietRoles } from '../../membership/index.ts';
import { bestResult } from '../../proofs/index.ts';
import { clearAlarm, isWithin, largestGroup, msUntil, raiseAlarm, shortEpochMs } from '../../runtime/index.ts';
import type { LeasesContext } from '../state.ts';
import { provingMs } from './late-partitions.ts';
import type { MeshSlot } from './mesh-slots.ts';
import { allPools, closingBy, poolMs, type SlotPool } from './pools.ts';
import { incompleteWorks, isBeingProven } from './unproven.ts';

/** A close that the pool cannot meet, with the number of proofs that it needs until then. */
interface Overrun {
	readonly close: number;
	readonly items: number;
	readonly neededMs: number;
}

interface Backlog {
	readonly miner: ActorId;
	/** All its partitions are postponed alike, so that they keep their order. */
	readonly epochs: number;
}

/** Finds the backlogs anew, and keeps `infeasible` raised during an overload. Returns true if the backlogs changed. */
export function checkOverload(state: LeasesContext): boolean {
	// A node that cannot verify never learns which partitions are proven.
	if (state.config.keys === null) return false;
	// In a large mesh, a member that only stores sectors leaves the alarm to the others. It needs the backlogs only to
	// order the partitions that it has yet to read, and to predict the end of its own requests, which it announces.
	const isQuiet = hasQuietRoles(state, state.config.self);
	const hasUnread = state.prefetching.some(({ work }) => !state.localReads.has(work));
	const isRequester = recentPartitions(state).some(({ announcers }) => announcers.has(state.config.self));
	const partitions = isQuiet && !hasUnread && !isRequester ? [] : recentPartitions(state);
	const before = partitions.map(({ postponed }) => postponed);
	for (const partition of partitions) postpone(partition, null);
	const pools = allPools(state, partitions);
	const overloaded = isQuiet ? [] : pools.filter((pool) => reportOverruns(state, pool));
	if (overloaded.length === 0) clearAlarm(state, 'infeasible', 'capacity');
	let backlog = findBacklog(state, pools);
	// Each round postpones one more miner, whose partitions then no longer count against the others (`tierOf`).
	while (backlog !== undefined) {
		for (const partition of partitions) if (partition.item.miner === backlog.miner) postpone(partition, backlog.epochs);
		backlog = findBacklog(state, allPools(state, partitions));
	}
	return partitions.some(({ postponed }, i) => postponed !== before[i]);
}

/** Returns true if the pool has an overrun. */
function reportOverruns(state: LeasesContext, pool: SlotPool): boolean {
	// Running proofs need less than a full proof time, and more slots would not help a partition that lacks sectors.
	const incomplete = incompleteWorks(state);
	const waiting = pool.partitions.filter((other) => !isBeingProven(state, other) && !incomplete.has(other.item.id));
	const overruns = overrunsOf(state, pool, waiting, (sample, due) => poolMs(state, pool, sample, due.length));
	for (const { close, items, neededMs } of overruns) {
		const leftMs = msUntil(state.clock, close - limits.marginEpochs, state.now, shortEpochMs(state.clock)) ?? 0;
		raiseAlarm(state, 'infeasible', 'capacity', { close, items, slots: pool.slots.length, neededMs, leftMs });
	}
	return overruns.length > 0;
}

/** `timeFor` gives the time for the partitions that are due by a close, if all were of the same type as `sample`. */
function overrunsOf(
	state: LeasesContext,
	pool: SlotPool,
	waiting: readonly Partition[],
	timeFor: (sample: Partition, due: readonly Partition[]) => number,
): readonly Overrun[] {
	return [...Map.groupBy(pool.partitions, ({ item }) => item.close)].flatMap(([close, closing]) => {
		const due = waiting.filter(({ item }) => item.close <= close);
		if (due.length === 0) return [];
		const byType = new Map(closing.map((partition) => [partition.item.proofType, partition]));
		const neededMs = Math.max(...byType.values().map((sample) => timeFor(sample, due)));
		const isLate = isWithin(state, close - limits.marginEpochs, neededMs - 1, shortEpochMs(state.clock));
		return isLate === true ? { close, items: due.length, neededMs } : [];
	});
}

/**
 * The time that the pool still needs for the partitions that are due. A running proof counts only with its
 * remaining time. Counted whole, it would make a load that just fits look like a backlog, and the postponed miner would miss.
 */
function remainingMs(state: LeasesContext, { slots }: SlotPool, sample: Partition, due: readonly Partition[]): number {
	const waiting = new Set(due);
	const busy: MeshSlot[] = [];
	for (const slot of slots) if (slot.running !== undefined && waiting.delete(slot.running.partition)) busy.push(slot);
	return provingMs(state, slots, sample, waiting.size, busy);
}

/**
 * Finds the miner to postpone. At the first close that is missed because too much is due, it is the miner with the most
 * partitions. They are moved just behind the last close that another miner would miss.
 */
function findBacklog(state: LeasesContext, pools: readonly SlotPool[]): Backlog | undefined {
	for (const pool of pools) {
		const waiting = pool.partitions;
		// Pools with postponed or unconfirmed partitions are passed over. The other partitions also have pools without them.
		if (waiting.some((partition) => tierOf(state, partition) > 0)) continue;
		// A miner whose proofs can all run at once delays the others by one proof at most.
		const exceedsSlots = ({ length }: readonly Partition[]): boolean => length > Math.max(1, pool.slots.length);
		if (!exceedsSlots(ofBusiestMiner(waiting))) continue;
		const overruns = overrunsOf(state, pool, waiting, (sample, due) => remainingMs(state, pool, sample, due));
		for (const overrun of overruns) {
			const backlog = ofBusiestMiner(closingBy(pool, overrun.close));
			const [first] = backlog;
			if (first === undefined || !exceedsSlots(backlog) || hadEnoughTime(state, pool, overrun, first)) continue;
			const { miner, close } = first.item;
			const othersLate = waiting.filter(
				({ item }) => item.miner !== miner && overruns.some((at) => at.close === item.close),
			);
			return { miner, epochs: othersLate.reduce((most, { item }) => Math.max(most, item.close + 1 - close), 0) };
		}
	}
	return undefined;
}

/** The partitions of the miner that has the most, by close. */
function ofBusiestMiner(partitions: readonly Partition[]): readonly Partition[] {
	return largestGroup(partitions, ({ item }) => item.miner).sort(compareCloses);
}

/**
 * True if the overrun would not exist had the slots worked ever since the partition appeared. Provers wait for missing
 * sectors until the latest start, and the haste that follows is no backlog.
 */
function hadEnoughTime(state: LeasesContext, pool: SlotPool, { close, items }: Overrun, first: Partition): boolean {
	const epochMs = shortEpochMs(state.clock);
	const leftMs = msUntil(state.clock, close - limits.marginEpochs, state.now, epochMs) ?? 0;
	const windowMs = state.now - first.firstSeenAt + leftMs;
	const firstSeenEpoch = close - limits.marginEpochs - Math.ceil(windowMs / epochMs);
	const provenSince = recentPartitions(state).filter(
		(other) => (bestResult(state, other)?.storedEpoch ?? -Infinity) >= firstSeenEpoch,
	);
	return poolMs(state, pool, first, items + provenSince.length) <= windowMs;
}

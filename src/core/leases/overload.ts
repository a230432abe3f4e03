/**
 * What happens when more is due than the slots can prove. The operator gets an alarm. The miner that causes the overload
 * has a backlog, which waits for the other miners' partitions that it would make late (docs/development/adr/0012).
 */

import type { ActorId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { PoStProofType } from '../../domain/proof.ts';
import { compareCloses, type Partition, postpone, recentPartitions } from '../deadlines/index.ts';
import { bestResult } from '../proofs/index.ts';
import { clearAlarm, isWithin, msUntil, raiseAlarm, shortEpochMs } from '../runtime/index.ts';
import type { Slot } from '../slots/index.ts';
import { countSlots, currentLoad, dueBy, estimateOf, idleSlots, provingMs, type SlotPool, slotPools } from './load.ts';
import { isBeingVerified } from './running-proofs.ts';
import type { LeasesContext } from './state.ts';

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
	const partitions = recentPartitions(state);
	const before = partitions.map(({ postponed }) => postponed);
	for (const partition of partitions) postpone(partition, null);
	const pools = slotPools(state, currentLoad(state));
	if (pools.filter((pool) => reportOverruns(state, pool)).length === 0) clearAlarm(state, 'infeasible', 'capacity');
	let backlog = findBacklog(state, pools);
	// Each round takes one miner out of the lowest tier.
	while (backlog !== undefined) {
		for (const partition of partitions) if (partition.item.miner === backlog.miner) postpone(partition, backlog.epochs);
		backlog = findBacklog(state, slotPools(state, currentLoad(state)));
	}
	return partitions.some(({ postponed }, i) => postponed !== before[i]);
}

/** Returns true if the pool has an overrun. */
function reportOverruns(state: LeasesContext, pool: SlotPool): boolean {
	// Running proofs need less than a full proof time, so leave them out.
	const overruns = overrunsOf(state, pool, false);
	for (const { close, items, neededMs } of overruns) {
		const leftMs = msUntil(state.clock, close - limits.marginEpochs, state.now, shortEpochMs(state.clock)) ?? 0;
		raiseAlarm(state, 'infeasible', 'capacity', { close, items, slots: countSlots(pool.suppliers), neededMs, leftMs });
	}
	return overruns.length > 0;
}

function overrunsOf(state: LeasesContext, pool: SlotPool, countsStarted: boolean): readonly Overrun[] {
	const { suppliers, demands } = pool;
	const closes = [...new Set(demands.flatMap(({ byClose }) => byClose.keys()))].sort((a, b) => a - b);
	let items = 0;
	return closes.flatMap((close) => {
		const due = demands.flatMap(({ byClose }) => byClose.get(close) ?? []);
		for (const { partitions, started } of due) items += partitions.length - (countsStarted ? 0 : started);
		if (items === 0) return [];
		const types = new Set(due.flatMap(({ partitions }) => partitions.map(({ item }) => item.proofType)));
		const timeFor = (type: PoStProofType): number =>
			countsStarted
				? remainingMs(state, pool, type, close)
				: provingMs(idleSlots(state, type, suppliers, 'p95Ms'), items);
		const neededMs = Math.max(...[...types].map(timeFor));
		const isLate = isWithin(state, close - limits.marginEpochs, neededMs - 1, shortEpochMs(state.clock));
		return isLate === true ? { close, items, neededMs } : [];
	});
}

/**
 * The time that the pool still needs for the partitions that are due by `close`. A running proof counts only with its
 * remaining time. Counted whole, it would make a load that just fits look like a backlog, and the postponed miner would miss.
 */
function remainingMs(state: LeasesContext, pool: SlotPool, proofType: PoStProofType, close: number): number {
	const waiting = new Set(dueBy(pool.demands, close).filter((partition) => !isBeingVerified(state, partition)));
	const busy: Slot[] = [];
	const idle = pool.suppliers.map((supplier) => {
		const { p95Ms } = estimateOf(state, proofType, supplier.own);
		const running = supplier
			.running()
			.filter(({ partition }) => waiting.has(partition))
			.slice(0, supplier.slots);
		for (const { partition, elapsedMs } of running) {
			waiting.delete(partition);
			busy.push({ busyMs: Math.max(0, p95Ms - elapsedMs), proofMs: () => p95Ms });
		}
		return { ...supplier, slots: supplier.slots - running.length };
	});
	return provingMs([...busy, ...idleSlots(state, proofType, idle, 'p95Ms')], waiting.size);
}

/**
 * The miner with the most partitions before the first overrun that their number causes. It is postponed past the last
 * overrun at another miner's close.
 */
function findBacklog(state: LeasesContext, pools: readonly SlotPool[]): Backlog | undefined {
	for (const pool of pools.filter(({ demands }) => demands.every(({ tier }) => tier === 0))) {
		const waiting = pool.demands.flatMap(({ byClose }) => byClose.values().flatMap(({ partitions }) => partitions));
		// A miner whose proofs can all run at once delays the others by one proof at most.
		const isLarge = ({ length }: readonly Partition[]): boolean => length > Math.max(1, countSlots(pool.suppliers));
		if (!isLarge(largestMiner(waiting))) continue;
		const overruns = overrunsOf(state, pool, true);
		for (const overrun of overruns) {
			const excess = largestMiner(waiting.filter(({ item }) => item.close <= overrun.close));
			const [first] = excess;
			if (first === undefined || !isLarge(excess) || hadEnoughTime(state, pool, overrun, first)) continue;
			const { miner, close } = first.item;
			const late = waiting.filter(({ item }) => item.miner !== miner && overruns.some((at) => at.close === item.close));
			return { miner, epochs: late.reduce((most, { item }) => Math.max(most, item.close + 1 - close), 0) };
		}
	}
	return undefined;
}

/** The partitions of the miner that has the most, by close. */
function largestMiner(partitions: readonly Partition[]): readonly Partition[] {
	const groups = [...Map.groupBy(partitions, ({ item }) => item.miner).values()];
	return groups.reduce((most, some) => (some.length > most.length ? some : most), []).sort(compareCloses);
}

/**
 * True if the overrun would not exist had the slots worked ever since the partition appeared. Provers wait for missing
 * sectors until the latest start, and the haste that follows is no backlog.
 */
function hadEnoughTime(state: LeasesContext, pool: SlotPool, { close, items }: Overrun, first: Partition): boolean {
	const epochMs = shortEpochMs(state.clock);
	const leftMs = msUntil(state.clock, close - limits.marginEpochs, state.now, epochMs) ?? 0;
	const windowMs = state.now - first.firstSeenAt + leftMs;
	const since = close - limits.marginEpochs - Math.ceil(windowMs / epochMs);
	const proven = recentPartitions(state).filter(
		(other) => (bestResult(state, other)?.storedEpoch ?? -Infinity) >= since,
	);
	const neededMs = provingMs(idleSlots(state, first.item.proofType, pool.suppliers, 'p95Ms'), items + proven.length);
	return neededMs <= windowMs;
}

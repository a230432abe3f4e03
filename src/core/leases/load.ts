/**
 * Compares the unproven partitions with the mesh's slots, to find latest start times and to detect overload. Partitions
 * are grouped by the slots that accept them, so that slots reserved for other miners do not hide a shortage.
 */

import { assert } from '../../domain/errors.ts';
import type { WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { PoStProofType } from '../../domain/proof.ts';
import {
	isClosed,
	isConfirmed,
	manifestOf,
	type Partition,
	recentPartitions,
	tierOf,
	whyNotDue,
} from '../deadlines/index.ts';
import { hasRole, isPeerPresent } from '../membership/index.ts';
import { bestResult } from '../proofs/index.ts';
import { isWithin, longEpochMs, SortedMap, shortEpochMs } from '../runtime/index.ts';
import {
	type Estimate,
	eligibleReserves,
	eligibleSlots,
	type Fit,
	fitProofs,
	proofEstimate,
	type Slot,
	slotEstimate,
	supportsProofType,
} from '../slots/index.ts';
import { isReserveOnTime, isSlow, liveLeases } from './expiry.ts';
import { hasNothingToProve } from './gather-sources.ts';
import { isQueued } from './jobs.ts';
import { servesMiner } from './peer-leases.ts';
import { yieldsToRequests } from './requests.ts';
import { isBeingVerified, type RunningProof, runningIn, runningOn } from './running-proofs.ts';
import type { LeasesContext, Uses } from './state.ts';

type Timing = Uses<'peers' | 'slots' | 'durations'>;

/** The load during one run of the rules. It is computed lazily, because most runs do not need it. */
export interface Load {
	readonly partitions: readonly Partition[];
	tally: Tally | null;
	/** Cache of `isTight`, by tier. */
	readonly tight: boolean[];
}

interface Tally {
	/** By the set of slots that accept them. */
	readonly demands: SortedMap<string, Demand>;
	/** The same demands, by miner and proof type. */
	readonly byKind: Map<string, Demand>;
	readonly suppliers: Map<string, Supplier>;
	/** Cache of `neededMs`, by close and proof type. */
	readonly needed: Map<Demand, Map<string, number>>;
}

/** All the slots of a peer, or one named local slot. */
interface Supplier {
	readonly slots: number;
	readonly own: string | null;
	readonly running: () => readonly RunningProof[];
}

/** Partitions that the same slots accept. */
interface Demand {
	/** Backlogs and unconfirmed partitions are counted apart, so that they cannot rush the others. */
	readonly tier: number;
	/** Local slots are listed one by one, because their speeds may differ. */
	readonly suppliers: ReadonlySet<string>;
	/** For each close epoch: the unproven partitions, and how many of them are being proven or lack sectors. */
	readonly byClose: SortedMap<number, { readonly partitions: Partition[]; started: number }>;
}

/** A set of slots and the demands that only they can meet. */
export interface SlotPool {
	readonly suppliers: readonly Supplier[];
	readonly demands: readonly Demand[];
}

export function currentLoad(
	state: Uses<'partitions'>,
	partitions: readonly Partition[] = recentPartitions(state),
): Load {
	return { partitions, tally: null, tight: [] };
}

function tallyOf(state: LeasesContext, load: Load): Tally {
	if (load.tally !== null) return load.tally;
	const tally = {
		demands: new SortedMap<string, Demand>(),
		byKind: new Map(),
		suppliers: new Map(),
		needed: new Map(),
	};
	load.tally = tally;
	const incomplete = incompleteWorks(state);
	for (const partition of load.partitions) {
		if (!needsProof(state, partition)) continue;
		const { byClose } = demandOf(state, tally, partition);
		const due = byClose.obtain(partition.item.close, () => ({ partitions: [], started: 0 }));
		due.partitions.push(partition);
		if (isBeingProven(state, partition) || incomplete.has(partition.item.id)) due.started++;
	}
	return tally;
}

/** The partitions that some prover last released for lack of sectors. More slots would not help them. */
export function incompleteWorks(state: Uses<'peers' | 'released'>): ReadonlySet<WorkId> {
	const ended = [state.released, ...state.peers.values().map(({ record }) => record?.envelope.body.ended ?? [])];
	return new Set(ended.flat().flatMap(({ work, reason }) => (reason === 'incomplete' ? [work] : [])));
}

/** True if this node is proving the partition, or a peer is and is not slow, or its reserve slot is on time. */
export function isBeingProven(state: LeasesContext, partition: Partition): boolean {
	const job = state.jobs.get(partition.item.id);
	if (job !== undefined && !isQueued(job)) return true;
	return liveLeases(state, partition).some(
		(held) =>
			held.lease.phase === 'prove' && (!isSlow(state, partition, held) || isReserveOnTime(state, partition, held)),
	);
}

/** Excludes partitions that nobody will prove now, so that they do not rush the others. */
export function needsProof(state: LeasesContext, partition: Partition): boolean {
	const open =
		partition.item.kind !== 'dry' &&
		bestResult(state, partition) === null &&
		!partition.posted &&
		!isClosed(state, partition);
	return (
		open &&
		!yieldsToRequests(state, partition) &&
		whyNotDue(state, partition) === null &&
		(isConfirmed(state, partition) || manifestOf(state, partition) !== null)
	);
}

function demandOf(state: LeasesContext, { demands, byKind, suppliers: all }: Tally, partition: Partition): Demand {
	const { miner, proofType } = partition.item;
	const differs = state.config.slotFilters.length > 0 ? eligibleSlots(state, partition).join() : '';
	const tier = tierOf(state, partition);
	const kind = `${miner}/${proofType}/${tier}/${differs}`;
	const known = byKind.get(kind);
	if (known !== undefined) return known;
	const suppliers = new Set<string>();
	for (const [id, peer] of state.peers) {
		if (!peer.record?.envelope.body.slots) continue;
		// Count unsynced peers too. They sync within seconds, and a restart must not cause skipped sectors.
		const body = isPeerPresent(state, peer) ? peer.record.envelope.body : undefined;
		const given = body !== undefined && hasRole(state, id, 'prover', miner) && supportsProofType(body, proofType);
		const count =
			given && servesMiner(state, id, peer, partition)
				? Math.min(body.slots, state.roster.byId.get(id)?.slots ?? 0)
				: 0;
		if (count === 0) continue;
		suppliers.add(id);
		all.set(id, { slots: count, own: null, running: () => runningOn(state, id) });
	}
	const own = ownSlots(state, partition);
	// Reserve slots set the latest start only where no other slot is left.
	for (const name of own.length + suppliers.size > 0 ? own : ownSlots(state, partition, eligibleReserves)) {
		suppliers.add(`own/${name}`);
		all.set(`own/${name}`, { slots: 1, own: name, running: () => runningIn(state, name) });
	}
	const key = suppliers.size > 0 ? [tier, ...suppliers].join() : kind;
	const demand = demands.obtain(key, () => ({ tier, suppliers, byClose: new SortedMap() }));
	byKind.set(kind, demand);
	return demand;
}

/** Includes busy slots, which will be free for the next proof. */
export function ownSlots(
	state: Uses<'roster' | 'extensions' | 'manifests' | 'holdings' | 'slots'>,
	partition: Partition,
	eligible: typeof eligibleSlots = eligibleSlots,
): readonly string[] {
	const { self, proofTypes } = state.config;
	const may = hasRole(state, self, 'prover', partition.item.miner) && proofTypes.includes(partition.item.proofType);
	return may ? eligible(state, partition) : [];
}

/**
 * The demand's own slots, and their union with those of each overlapping demand. Several miners may need a shared slot
 * at once.
 */
function poolsOf({ demands, suppliers: all }: Tally, demand: Demand): readonly SlotPool[] {
	const rivals = demands.values().filter(({ tier }) => tier <= demand.tier);
	const sharing = rivals.filter((other) => other === demand || !other.suppliers.isDisjointFrom(demand.suppliers));
	return sharing.map((other) => {
		const suppliers = demand.suppliers.union(other.suppliers);
		const bound = rivals.filter((some) => some === demand || isConfinedTo(some, suppliers));
		return { suppliers: [...suppliers].flatMap((supplier) => all.get(supplier) ?? []), demands: bound };
	});
}

function isConfinedTo({ suppliers }: Demand, to: ReadonlySet<string>): boolean {
	return suppliers.size > 0 && suppliers.isSubsetOf(to);
}

/**
 * The time that the eligible slots need for all partitions closing no later than this one; at least one proof. Later
 * deadlines run afterwards (docs/development/adr/0012), and add whatever does not fit before their own close.
 */
export function neededMs(state: LeasesContext, partition: Partition, load: Load): number {
	const tally = tallyOf(state, load);
	const demand = demandOf(state, tally, partition);
	const { close, proofType } = partition.item;
	const key = `${close}/${proofType}`;
	const known = tally.needed.get(demand)?.get(key);
	if (known !== undefined) return known;
	let ms = 0;
	for (const { suppliers, demands } of poolsOf(tally, demand)) {
		const due = demands.flatMap(({ byClose }) =>
			[...byClose].map(([by, { partitions }]) => ({ by, count: partitions.length })),
		);
		const slots = idleSlots(state, proofType, suppliers, 'p99Ms');
		for (const last of new Set([close, ...due.map(({ by }) => by).filter((by) => by > close)])) {
			const waiting = due.reduce((sum, { by, count }) => sum + (by <= last ? count : 0), 0);
			const laterMs = (last - close) * shortEpochMs(state.clock);
			ms = Math.max(ms, provingMs(slots, Math.max(1, waiting)) - laterMs);
		}
	}
	tally.needed.set(demand, new Map(tally.needed.get(demand)).set(key, ms));
	return ms;
}

/**
 * How many proofs in a row each local slot must make within `leftMs`, for all partitions that close no later than this
 * one. The peers take as many as they can finish in that time. At least one.
 */
export function ownRounds(state: LeasesContext, partition: Partition, load: Load, leftMs: number): number {
	const tally = tallyOf(state, load);
	const { close, proofType } = partition.item;
	const { p95Ms } = proofEstimate(state, proofType);
	const rounds = poolsOf(tally, demandOf(state, tally, partition)).map(({ suppliers, demands }) => {
		const waiting = dueBy(demands, close).filter((other) => !isBeingVerified(state, other));
		const peerSlots = countSlots(suppliers.filter(({ own }) => own === null));
		const { lateProofs } = fitWithin([{ count: peerSlots, proofMs: () => p95Ms }], waiting.length, leftMs);
		return Math.ceil(lateProofs / Math.max(1, countSlots(suppliers) - peerSlots));
	});
	return Math.max(1, ...rounds);
}

export function dueBy(demands: readonly Demand[], close: number): readonly Partition[] {
	return demands.flatMap(({ byClose }) =>
		[...byClose].flatMap(([by, { partitions }]) => (by <= close ? partitions : [])),
	);
}

/** The suppliers' slots as if all were free now. Without a supplier, we assume that one slot will return. */
export function idleSlots(
	state: Timing,
	proofType: PoStProofType,
	suppliers: readonly Supplier[],
	percentile: keyof Estimate,
): readonly Slot[] {
	const slotsOf = (own: string | null, count: number): Slot => {
		const ms = estimateOf(state, proofType, own)[percentile];
		return { count, proofMs: () => ms };
	};
	if (suppliers.length === 0) return [slotsOf(null, 1)];
	return [...Map.groupBy(suppliers, ({ own }) => own)].map(([own, alike]) => slotsOf(own, countSlots(alike)));
}

/** Assumes that peers' slots are as fast as this node's, so that no single peer's report decides. */
export function estimateOf(state: Timing, proofType: PoStProofType, own: string | null): Estimate {
	return own === null ? proofEstimate(state, proofType) : slotEstimate(state, proofType, own);
}

export function provingMs(slots: readonly Slot[], proofs: number): number {
	return fitWithin(slots, proofs, Infinity).endMs ?? Infinity;
}

/** The callers have their own margins, so an epoch of 0 ms turns off that of `fitProofs`. */
function fitWithin(slots: readonly Slot[], proofs: number, closeMs: number): Fit {
	const [placed] = fitProofs([{ proofs, startMs: 0, closeMs }], slots, 0);
	assert(placed !== undefined, 'each demand is placed');
	return placed[1];
}

export function countSlots(suppliers: readonly Supplier[]): number {
	return suppliers.reduce((sum, { slots }) => sum + slots, 0);
}

/**
 * True once the partition must start for all waiting partitions to finish. With equal slots that is at close - margin -
 * T99 x ceil(waiting / slots). Pass the short epoch estimate when the answer adds work.
 */
export function isLatestStart(
	state: LeasesContext,
	partition: Partition,
	load: Load,
	epochMs: number = longEpochMs(state.clock),
	aheadMs = 0,
): boolean {
	const ms = neededMs(state, partition, load) + aheadMs;
	return isWithin(state, partition.item.close - limits.marginEpochs, ms, epochMs) ?? false;
}

/**
 * True from one proof before the latest start. The deadline then needs every slot, including those in which the
 * partition has failed.
 */
export function needsEverySlot(state: LeasesContext, partition: Partition, load: Load): boolean {
	const { p99Ms } = proofEstimate(state, partition.item.proofType);
	return isLatestStart(state, partition, load, shortEpochMs(state.clock), p99Ms);
}

/**
 * True if one extra proof of `extra` would make an unproven partition late that this node could prove and no peer is making
 * progress on.
 */
export function isTight(state: LeasesContext, extra: Partition, load: Load): boolean {
	const tier = Number(extra.postponed !== null);
	load.tight[tier] ??= load.partitions.some(
		(partition) =>
			needsProof(state, partition) &&
			!isBeingProven(state, partition) &&
			liveLeases(state, partition).every((held) => isSlow(state, partition, held)) &&
			tierOf(state, partition) <= tier &&
			!hasNothingToProve(state, partition) &&
			ownSlots(state, partition).length > 0 &&
			isLatestStart(state, partition, load, undefined, proofEstimate(state, partition.item.proofType).p99Ms),
	);
	return load.tight[tier];
}

export function slotPools(state: LeasesContext, load: Load): readonly SlotPool[] {
	const tally = tallyOf(state, load);
	return tally.demands.values().flatMap((demand) => poolsOf(tally, demand));
}

/**
 * Slots can be limited to some miners or proof types. Comparing all work with all slots would then hide a shortage,
 * because the idle slots may be of no use to the miner that is late. So load.ts and overload.ts check each pool: a set
 * of slots, with the partitions that can run nowhere else.
 *
 * `createTally` first puts partitions that suit the same slots into one group. A group then has one pool for its own
 * slots, and one for each other group with which it shares a slot.
 *
 * Example: miner A may use the slots 1 and 2, and miner B the slots 2 and 3. A then has two pools. Its partitions must
 * fit into 1 and 2, and those of both miners into all three.
 */

import { type Partition, tierOf } from '../../deadlines/index.ts';
import { SortedMap } from '../../runtime/index.ts';
import { eligibleSlots } from '../../slots/index.ts';
import type { LeasesContext } from '../state.ts';
import { provingMs } from './late-partitions.ts';
import { type MeshSlot, meshSlots, reserveSlots } from './mesh-slots.ts';
import { needsSlot } from './unproven.ts';

/** Some slots, and the unproven partitions that no other slot accepts. */
export interface SlotPool {
	readonly slots: readonly MeshSlot[];
	/** By close. */
	readonly partitions: readonly Partition[];
	/** For each close, how many of the partitions are due by then. */
	readonly dueBy: ReadonlyMap<number, number>;
	/** Cache of `poolMs`. */
	readonly times: Map<string, number>;
}

/** Partitions that the same slots accept. */
interface Group {
	/** Backlogs and unconfirmed partitions are counted apart, so that they cannot rush the others. */
	readonly tier: number;
	readonly slots: ReadonlySet<MeshSlot>;
	readonly partitions: Partition[];
	/** Cache of `poolsOfGroup`. */
	pools?: readonly SlotPool[];
}

/** The mesh's slots and the grouped partitions, during one run of the rules. */
export interface Tally {
	readonly ordinary: readonly MeshSlot[];
	readonly reserves: readonly MeshSlot[];
	/** By tier and slots. */
	readonly groups: SortedMap<string, Group>;
	/** The same groups, by miner and proof type. */
	readonly byKind: Map<string, Group>;
}

export function createTally(state: LeasesContext, partitions: readonly Partition[]): Tally {
	const tally: Tally = {
		ordinary: meshSlots(state, 'hopeful'),
		reserves: reserveSlots(state),
		groups: new SortedMap(),
		byKind: new Map(),
	};
	for (const partition of partitions) {
		if (needsSlot(state, partition)) groupOf(state, tally, partition).partitions.push(partition);
	}
	return tally;
}

/** The pools in which the partition competes for slots. */
export function poolsOf(state: LeasesContext, tally: Tally, partition: Partition): readonly SlotPool[] {
	return poolsOfGroup(tally, groupOf(state, tally, partition));
}

export function allPools(state: LeasesContext, partitions: readonly Partition[]): readonly SlotPool[] {
	if (!partitions.some((partition) => needsSlot(state, partition))) return [];
	const tally = createTally(state, partitions);
	return tally.groups.values().flatMap((group) => poolsOfGroup(tally, group));
}

/** The time for a number of proofs like that of `partition`, if all the pool's slots were free. */
export function poolMs(state: LeasesContext, pool: SlotPool, partition: Partition, proofs: number): number {
	const key = `${partition.item.proofType}/${proofs}`;
	return pool.times.getOrInsertComputed(key, () => provingMs(state, pool.slots, partition, proofs));
}

export function closingBy({ partitions }: SlotPool, close: number): readonly Partition[] {
	return partitions.filter(({ item }) => item.close <= close);
}

function groupOf(state: LeasesContext, { ordinary, reserves, groups, byKind }: Tally, partition: Partition): Group {
	const { miner, proofType } = partition.item;
	// Partitions of one miner and proof type normally suit the same slots, so the slots are asked once for each kind. A
	// slot that reads only local storage can tell them apart, so with filters the eligible slots are part of the kind.
	const localSlots = state.config.slotFilters.length > 0 ? eligibleSlots(state, partition).join() : '';
	const tier = tierOf(state, partition);
	const kind = `${miner}/${proofType}/${tier}/${localSlots}`;
	const cached = byKind.get(kind);
	if (cached !== undefined) return cached;
	const accepts = (slot: MeshSlot): boolean => slot.accepts(partition);
	// Reserve slots set the latest start only where no other slot is left.
	const slots = new Set((ordinary.some(accepts) ? ordinary : reserves).filter(accepts));
	// One digit for each slot: "110" stands for the first two of three. Kinds that no slot accepts stay separate.
	const slotMask = [...ordinary, ...reserves].map((slot) => Number(slots.has(slot))).join('');
	const key = slots.size > 0 ? `${tier}/${slotMask}` : kind;
	const group = groups.obtain(key, () => ({ tier, slots, partitions: [] }));
	byKind.set(kind, group);
	return group;
}

/** The group's own slots, and their union with those of each group that shares one. */
function poolsOfGroup({ groups }: Tally, group: Group): readonly SlotPool[] {
	if (group.pools !== undefined) return group.pools;
	const rivals = groups.values().filter(({ tier }) => tier <= group.tier);
	const sharing = rivals.filter((other) => other === group || !other.slots.isDisjointFrom(group.slots));
	group.pools = sharing.map((other) => {
		const slots = group.slots.union(other.slots);
		const confined = rivals.filter(
			(rival) => rival === group || (rival.slots.size > 0 && rival.slots.isSubsetOf(slots)),
		);
		const partitions = confined.flatMap((rival) => rival.partitions).sort((a, b) => a.item.close - b.item.close);
		// Later entries overwrite earlier ones, so each close keeps the position of its last partition.
		const dueBy = new Map(partitions.map(({ item }, index) => [item.close, index + 1]));
		return { slots: [...slots], partitions, dueBy, times: new Map() };
	});
	return group.pools;
}

/**
 * Decides which slots accept a partition. A slot may be limited to some proof types or miners, or to partitions whose
 * sectors are all stored locally.
 */

import type { WorkItem } from '../../domain/work.ts';
import type { SlotFilter, WaitReason } from '../api.ts';
import { manifestOf, type Partition } from '../deadlines/index.ts';
import type { Runtime } from '../runtime/index.ts';
import { holdingsOf } from '../sectors/index.ts';
import type { Uses } from './state.ts';

type Filtering = Uses<'roster' | 'extensions' | 'manifests' | 'holdings' | 'slots'>;

/** The slots in service that accept the partition, in order of preference, without the reserve slots. */
export function eligibleSlots(state: Filtering, partition: Partition): readonly string[] {
	return state.slots.names.filter((name) => whyFiltered(state, filterOf(state, name), partition) === null);
}

export function eligibleReserves(state: Filtering, partition: Partition): readonly string[] {
	return state.slots.reserves.filter((name) => whyFiltered(state, filterOf(state, name), partition) === null);
}

/** Lower for more restricted slots. Those are used first, to keep general slots free for other partitions. */
export function generality(state: Runtime, slot: string): number {
	const { miners = null, proofTypes = null } = filterOf(state, slot) ?? {};
	return (miners === null ? 1 : 0) + (proofTypes === null ? 1 : 0);
}

export function filterOf(state: Runtime, name: string): SlotFilter | undefined {
	return state.config.slotFilters.find((filter) => filter.slot === name);
}

export function whyFiltered(
	state: Uses<'roster' | 'extensions' | 'manifests' | 'holdings'>,
	filter: SlotFilter | undefined,
	partition: Partition,
): WaitReason | null {
	if (filter === undefined) return null;
	if (!isAllowed(filter, partition.item)) return 'slot-filter';
	if (!filter.readsOwnStorage) return null;
	const manifest = manifestOf(state, partition);
	const held = holdingsOf(state, state.config.self, partition.item.miner);
	return manifest !== null && held !== null && held.intersect(manifest).size === manifest.size ? null : 'not-held-here';
}

export function isAllowed({ proofTypes, miners }: SlotFilter, { proofType, miner }: WorkItem): boolean {
	return (proofTypes === null || proofTypes.includes(proofType)) && (miners === null || miners.includes(miner));
}

/**
 * Plans which local vanilla proofs to generate before any prover asks for them. The storage role retries failed sectors
 * every epoch while they are listed, so a disk that comes back retracts its refusal.
 */

import { Bitfield } from '../../domain/bitfield.ts';
import {
	isClosed,
	isOnlyWatched,
	isRejected,
	manifestOf,
	type Partition,
	suppliersOf,
	urgency,
} from '../deadlines/index.ts';
import { selfHasRole } from '../membership/index.ts';
import { emit, isSameList } from '../runtime/index.ts';
import { holdingsOf } from '../sectors/index.ts';
import { bestResult, type ProofsContext, type Uses } from './state.ts';

/** Emits the prefetch list, most urgent first, if it has changed. */
export function planPrefetch(state: ProofsContext, partitions: readonly Partition[]): void {
	if (!selfHasRole(state, 'storage')) return;
	const wanted: { readonly partition: Partition; readonly sectors: Bitfield; readonly priority: number }[] = [];
	for (const partition of partitions) {
		const sectors = sectorsToPrefetch(state, partition);
		if (sectors.size > 0) wanted.push({ partition, sectors, priority: urgency(state, partition) });
	}
	wanted.sort((a, b) => a.priority - b.priority || (a.partition.item.id < b.partition.item.id ? -1 : 1));
	const next = wanted.map(({ partition, sectors }) => ({ work: partition.item.id, sectors }));
	if (isSameList(state.prefetching, next, (a, b) => a.work === b.work && a.sectors.equals(b.sectors))) return;
	state.prefetching = next;
	emit(state, { type: 'prefetch', works: wanted.map(({ partition, sectors }) => ({ work: partition.item, sectors })) });
}

/**
 * The local sectors of an open partition, or only the skipped ones once it has a result. Sectors already read stay
 * listed, because unlisted vanilla proofs are dropped.
 */
function sectorsToPrefetch(
	state: Uses<'roster' | 'extensions' | 'manifests' | 'holdings' | 'results' | 'watchedMiners'>,
	partition: Partition,
): Bitfield {
	const best = bestResult(state, partition);
	if ((best !== null && best.result.skipped.size === 0) || isRejected(state, partition)) return Bitfield.empty;
	const manifest = manifestOf(state, partition);
	if (manifest === null || isOnlyWatched(state, partition) || suppliersOf(partition).length > 0) return Bitfield.empty;
	const held = holdingsOf(state, state.config.self, partition.item.miner);
	if (held === null || isClosed(state, partition)) return Bitfield.empty;
	const needed = best === null ? manifest : best.result.skipped;
	return held.intersect(needed);
}

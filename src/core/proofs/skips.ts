/**
 * Classifies skipped sectors. A skip makes the sector faulty on chain. It is "backed" if every storage node that lists
 * the sector has signed a refusal for it. A slow or offline holder backs nothing.
 */

import { Bitfield } from '../../domain/bitfield.ts';
import { limits } from '../../domain/limits.ts';
import type { Result } from '../../domain/result.ts';
import { type Partition, raisePartitionAlarm } from '../deadlines/index.ts';
import { clearAlarm } from '../runtime/index.ts';
import { holdersOf, holdingsOf, refusalBy } from '../sectors/index.ts';
import type { Uses } from './state.ts';

const PERMILLE = 1_000;

/** The given sectors that all their known holders refused. A sector with no known holder is not backed. */
export function backedSkips(
	state: Uses<'roster' | 'extensions' | 'holdings' | 'refusals'>,
	partition: Partition,
	sectors: Bitfield,
): Bitfield {
	let listed = Bitfield.empty;
	let withheld = Bitfield.empty;
	for (const id of holdersOf(state, partition.item.miner, sectors)) {
		const held = (holdingsOf(state, id, partition.item.miner) ?? Bitfield.empty).intersect(sectors);
		const refused = refusalBy(state, partition, id)?.envelope.body.sectors ?? Bitfield.empty;
		listed = listed.union(held);
		withheld = withheld.union(held.subtract(refused));
	}
	return listed.subtract(withheld);
}

export function hasUnbackedSkip(
	state: Uses<'roster' | 'extensions' | 'holdings' | 'refusals'>,
	partition: Partition,
	skipped: Bitfield,
): boolean {
	return skipped.size > 0 && backedSkips(state, partition, skipped).size < skipped.size;
}

export function hasManySkips(partition: Partition, skipped: Bitfield): boolean {
	return (
		skipped.size > limits.manySkips || skipped.size * PERMILLE > partition.item.sectorCount * limits.manySkipsPermille
	);
}

/** Raises or clears the skip alarms for a new best result. */
export function reportSkips(
	state: Uses<'roster' | 'extensions' | 'partitions' | 'holdings' | 'refusals'>,
	partition: Partition,
	result: Result,
): void {
	const { id } = partition.item;
	const first = [...result.skipped].slice(0, limits.sectorsNamed).join(',');
	const facts = { skipped: result.skipped.size, sectors: partition.item.sectorCount, first };
	if (hasUnbackedSkip(state, partition, result.skipped)) raisePartitionAlarm(state, 'unbacked-skip', id, facts);
	else clearAlarm(state, 'unbacked-skip', id);
	if (hasManySkips(partition, result.skipped)) raisePartitionAlarm(state, 'many-skips', id, facts);
	else clearAlarm(state, 'many-skips', id);
}

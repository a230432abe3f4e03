/**
 * Classifies skipped sectors. A skip makes the sector faulty on chain. It is "backed" if every storage node that lists
 * the sector has signed a refusal for it. A slow or offline holder backs nothing.
 */

import { Bitfield } from '../../domain/bitfield.ts';
import { type Epoch, epoch } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { AlarmCode } from '../api.ts';
import { isClosed, type Partition, raisePartitionAlarm } from '../deadlines/index.ts';
import { clearAlarm, type Facts, isEpochReached } from '../runtime/index.ts';
import { givenUp, holdersOf, holdingsOf, refusalBy } from '../sectors/index.ts';
import { isReopened } from './objections.ts';
import { bestResult, resultsOf, type Uses } from './state.ts';

type HoldContext = Uses<'roster' | 'extensions' | 'holdings' | 'refusals' | 'results' | 'objections'>;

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

/** The best result's skips, without those that the operator gave up. An objection overrides a give-up. */
export function awaitedSkips(state: HoldContext, partition: Partition): Bitfield {
	const skipped = bestResult(state, partition)?.result.skipped ?? Bitfield.empty;
	return isReopened(state, partition) ? skipped : skipped.subtract(givenUp(state, partition, skipped));
}

/** True if the skips may cost healthy sectors, or much power. */
export function isDoubtful(state: HoldContext, partition: Partition, skipped: Bitfield): boolean {
	return hasUnbackedSkip(state, partition, skipped) || hasManySkips(partition, skipped);
}

/**
 * The epoch until which submitters hold the best result, or null if they do not. After an objection they wait for the
 * better proof until the time by which all proofs must be ready, and a little longer if it is running.
 */
export function heldUntil(state: HoldContext, partition: Partition): Epoch | null {
	const { kind, close } = partition.item;
	if (kind !== 'post' || partition.posted || !isDoubtful(state, partition, awaitedSkips(state, partition))) return null;
	const reopenedEpochs = resultsOf(state, partition).improving ? limits.improvingEpochs : limits.marginEpochs;
	const until = close - (isReopened(state, partition) ? reopenedEpochs : limits.doubtfulEpochs);
	// Use the head epoch: a lagging view might reach this epoch only after the close.
	return isEpochReached(state, until) ? null : epoch(until);
}

export function noteImproving(state: Uses<'results'>, partition: Partition, improving: boolean): void {
	resultsOf(state, partition).improving = improving;
}

/** Keeps the skip alarms raised while the skips can still be avoided. Afterwards the sectors show as faults. */
export function reportSkips(state: HoldContext & Uses<'partitions'>, partition: Partition): void {
	const { id } = partition.item;
	const isOver = partition.posted || isClosed(state, partition);
	// After a restart, old results are restored before the epoch is known.
	const isUndated = partition.item.kind === 'post' && !isEpochReached(state, 0);
	const skipped = isOver || isUndated ? Bitfield.empty : awaitedSkips(state, partition);
	const report = (code: AlarmCode, isRaised: boolean): void => {
		if (isRaised) raisePartitionAlarm(state, code, id, factsOf(partition, skipped));
		else clearAlarm(state, code, id);
	};
	report('unbacked-skip', hasUnbackedSkip(state, partition, skipped));
	report('many-skips', hasManySkips(partition, skipped));
}

function factsOf({ item }: Partition, skipped: Bitfield): Facts {
	const first = [...skipped].slice(0, limits.sectorsNamed).join(',');
	return { skipped: skipped.size, sectors: item.sectorCount, first, count: skipped.size };
}

/** Time, refusals and the operator change the alarms of a result. */
export function reviewSkips(state: HoldContext & Uses<'partitions'>, partitions: readonly Partition[]): void {
	for (const partition of partitions) {
		if ((bestResult(state, partition)?.result.skipped.size ?? 0) > 0) reportSkips(state, partition);
	}
}

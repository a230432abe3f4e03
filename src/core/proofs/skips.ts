/**
 * A proof that skips a sector makes it faulty on chain. If the sector may still become readable, the submitters hold
 * that proof back, so that a better one can replace it. This file decides whether and for how long (`holdOf`), and
 * raises the alarms about skips (`reportSkips`).
 *
 * A skip is backed if every storage node that lists the sector has signed a refusal, which says that it cannot read it.
 * A slow or offline node backs nothing.
 *
 *     the proof skips                                    it is
 *     a few sectors, all backed                          sent at once
 *     a few sectors whose files are still being copied   held for a while, as `sectors-arriving`
 *     many sectors, or any other that is not backed      held until near the close, as `doubtful-skips`
 */

import { Bitfield } from '../../domain/bitfield.ts';
import { type Epoch, epoch } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { Facts } from '../../domain/monitoring/alarms.ts';
import { isClosed, type Partition, raisePartitionAlarm, recentPartitions } from '../deadlines/index.ts';
import { hasQuietRoles } from '../membership/index.ts';
import { clearAlarm, isEpochReached } from '../runtime/index.ts';
import { arrivingSectors, givenUp, holdersOf, holdingsOf, newSectorsOf, refusalBy } from '../sectors/index.ts';
import { isReopened } from './objections.ts';
import { bestResult, resultsOf, type Uses } from './state.ts';

/**
 * A held result waits until this many epochs before the close for a better proof that is running. One that began at
 * the latest start ends near `limits.marginEpochs`, and the rest still allows two replacements of the message.
 */
const IMPROVING_EPOCHS = 6;

type RefusalContext = Uses<'roster' | 'extensions' | 'holdings' | 'refusals'>;
type HoldContext = RefusalContext & Uses<'results' | 'objections'>;

const PERMILLE = 1_000;

/** The given sectors that all their known holders refused. A sector with no known holder is not backed. */
export function backedSkips(state: RefusalContext, partition: Partition, sectors: Bitfield): Bitfield {
	let listed = Bitfield.empty;
	let unrefused = Bitfield.empty;
	for (const id of holdersOf(state, partition.item.miner, sectors)) {
		const held = (holdingsOf(state, id, partition.item.miner) ?? Bitfield.empty).intersect(sectors);
		const refused = refusalBy(state, partition, id)?.envelope.body.sectors ?? Bitfield.empty;
		listed = listed.union(held);
		unrefused = unrefused.union(held.subtract(refused));
	}
	return listed.subtract(unrefused);
}

export function hasUnbackedSkip(state: RefusalContext, partition: Partition, skipped: Bitfield): boolean {
	return skipped.size > 0 && backedSkips(state, partition, skipped).size < skipped.size;
}

export function hasManySkips(partition: Partition, skipped: Pick<Bitfield, 'size'>): boolean {
	const isLargeShare = skipped.size * PERMILLE > partition.item.sectorCount * limits.manySkipsPermille;
	return skipped.size > limits.manySkips || isLargeShare;
}

/** The best result's skips, without those that the operator gave up. An objection overrides a give-up. */
export function awaitedSkips(state: HoldContext, partition: Partition): Bitfield {
	const skipped = bestResult(state, partition)?.result.skipped ?? Bitfield.empty;
	return isReopened(state, partition) ? skipped : skipped.subtract(givenUp(state, partition, skipped));
}

/** True if the skips may cost healthy sectors, or much power. The reason code for this is `doubtful-skips`. */
export function hasRiskySkips(state: HoldContext, partition: Partition, skipped: Bitfield): boolean {
	return hasUnbackedSkip(state, partition, skipped) || hasManySkips(partition, skipped);
}

/** The skipped sectors that are on their way. After an objection these include new sectors that have just got a holder. */
function arrivingSkips(state: HoldContext, partition: Partition, skipped: Bitfield): Bitfield {
	const arriving = arrivingSectors(state, partition, skipped);
	return isReopened(state, partition) ? arriving.union(newSectorsOf(state, partition).intersect(skipped)) : arriving;
}

/** True if the skips are few, some of them are on their way, and the others are backed. */
export function awaitsOnlyArrivals(state: HoldContext, partition: Partition, skipped: Bitfield): boolean {
	if (skipped.size === 0 || hasManySkips(partition, skipped)) return false;
	const arriving = arrivingSkips(state, partition, skipped);
	return arriving.size > 0 && !hasUnbackedSkip(state, partition, skipped.subtract(arriving));
}

export interface Hold {
	readonly until: Epoch;
	readonly reason: 'doubtful-skips' | 'sectors-arriving';
}

/**
 * How many epochs before the close a hold ends. It gets longer than `base` once an objection has `reopened` the
 * partition, and again while a prover is `improving` the result. A few arriving sectors are not worth a risk to the
 * whole partition, so their hold ends earlier.
 *
 * Example: a deadline closes at 160, and its proof skips the sectors of an offline storage node. It is held until 148.
 * The node returns and objects, which moves the end to 152. While the better proof runs, the end is 154.
 */
const HOLD_EPOCHS = {
	'sectors-arriving': {
		base: limits.arrivingEpochs,
		reopened: limits.skipHoldEpochs,
		improving: limits.skipHoldEpochs,
	},
	'doubtful-skips': { base: limits.skipHoldEpochs, reopened: limits.marginEpochs, improving: IMPROVING_EPOCHS },
} as const;

/**
 * Why and until when submitters hold the best result, or null if they do not. They do not wait for arriving sectors
 * while messages are slow to land. A hold lasts at least until `modeEpoch`, before which the miner's mode sends nothing.
 */
export function holdOf(
	state: HoldContext,
	partition: Partition,
	isLandingSlow: boolean,
	modeEpoch: number,
): Hold | null {
	const { kind, close } = partition.item;
	if (kind !== 'post' || partition.posted) return null;
	const skipped = awaitedSkips(state, partition);
	const reason = holdReason(state, partition, skipped);
	const isHeld = reason === 'sectors-arriving' ? !isLandingSlow : hasRiskySkips(state, partition, skipped);
	if (!isHeld) return null;
	const { base, reopened, improving } = HOLD_EPOCHS[reason];
	const afterObjection = resultsOf(state, partition).improving ? improving : reopened;
	const epochsBeforeClose = isReopened(state, partition) ? afterObjection : base;
	const until = Math.max(close - epochsBeforeClose, modeEpoch);
	// Use the head epoch: a lagging view might reach this epoch only after the close.
	return isEpochReached(state, until) ? null : { until: epoch(until), reason };
}

/** The epoch at which the hold would end while a better proof runs. A prover asks this before it starts one. */
export function longestHold(state: HoldContext, partition: Partition): number {
	const reason = holdReason(state, partition, awaitedSkips(state, partition));
	return partition.item.close - HOLD_EPOCHS[reason].improving;
}

function holdReason(state: HoldContext, partition: Partition, skipped: Bitfield): Hold['reason'] {
	return awaitsOnlyArrivals(state, partition, skipped) ? 'sectors-arriving' : 'doubtful-skips';
}

export function noteImproving(state: Uses<'results'>, partition: Partition, improving: boolean): void {
	resultsOf(state, partition).improving = improving;
}

/**
 * Keeps the skip alarms raised while the skips can still be avoided. Afterwards the sectors show as faults. In a large
 * mesh, a member that only stores sectors leaves these alarms to the provers and the chain nodes.
 */
export function reportSkips(state: HoldContext & Uses<'partitions'>, partition: Partition): void {
	const { id } = partition.item;
	const isOver = partition.posted || isClosed(state, partition);
	// After a restart, old results are restored before the epoch is known.
	const isUndated = partition.item.kind === 'post' && !isEpochReached(state, 0);
	const isLeftToOthers = hasQuietRoles(state, state.config.self);
	const skipped = isOver || isUndated || isLeftToOthers ? Bitfield.empty : awaitedSkips(state, partition);
	const report = (code: 'unbacked-skip' | 'many-skips', isRaised: boolean): void => {
		if (isRaised) raisePartitionAlarm(state, code, id, factsOf(partition, skipped));
		else clearAlarm(state, code, id);
	};
	const notArriving = skipped.subtract(arrivingSkips(state, partition, skipped));
	report('unbacked-skip', hasUnbackedSkip(state, partition, notArriving));
	report('many-skips', hasManySkips(partition, skipped));
}

function factsOf({ item }: Partition, skipped: Bitfield): Facts<'many-skips'> {
	const first = [...skipped].slice(0, limits.sectorsNamed).join(',');
	return { skipped: skipped.size, sectors: item.sectorCount, first, count: skipped.size };
}

/** Time, refusals and the operator change the alarms of a result. */
export function reviewSkips(state: HoldContext & Uses<'partitions'>): void {
	for (const partition of recentPartitions(state)) {
		if ((bestResult(state, partition)?.result.skipped.size ?? 0) > 0) reportSkips(state, partition);
	}
}

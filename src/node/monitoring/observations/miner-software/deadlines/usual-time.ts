/**
 * Says when the proofs of the miner software usually land, and from when a missing one is late. A fixed time would page
 * too late for a fast miner, and every day for a slow one. So the time comes from past deadlines (landings.ts).
 *
 * All times are margins. A margin is the number of epochs left until the deadline closes, so a smaller one is later.
 *
 *     the miner's proofs              usual margin    late at a margin of
 *     are fast                        54              44, which is 10 epochs after the usual time
 *     are fast, with a few slow days  22              20, the default
 *     are always slow                 15              11, which is 4 epochs after the usual time
 *     have hardly any history         unknown         20, the default
 *
 * Invariant: the page comes after the default time (`limits.atRiskEpochs`) only if most deadlines were slow, and never
 * after the safety margin (`limits.marginEpochs`) has begun.
 */
import { limits } from '../../../../../domain/limits.ts';
import type { History } from '../../history/history.ts';
import type { DeadlineSummary, MinerSummary } from '../../sectors/api.ts';
import { type Landing, landingsLike } from './landings.ts';

/** With fewer past deadlines than this, the default time applies. */
const MIN_DEADLINES = 3;
/** From this many deadlines on, the slowest is ignored, so that one outage does not delay the page for the next. */
const OUTLIER_DEADLINES = 10;
/** A proof is clearly late this long after the usual time. */
const LATE_EPOCHS = 10;
/** A proof that is slow anyway, always or after a restart, gets only this long, because a rescue needs the rest. */
export const BRIEF_LATE_EPOCHS = 4;

/** `slow` is the time that nearly all deadlines have met, for plans that must hold. `median` is for an estimate. */
export type Pace = 'slow' | 'median';

/** The margin that the miner software usually leaves in a deadline like this one. Undefined if it has proven none. */
export function usualMargin(
	history: Pick<History, 'get'>,
	summary: MinerSummary,
	deadline: DeadlineSummary,
	pace: Pace = 'slow',
): number | undefined {
	const landings = landingsLike(history, summary, deadline);
	if (landings.length === 0) return undefined;
	return pace === 'slow' ? slowMargin(landings, deadline.index) : medianMargin(landings);
}

/** The margin from which a missing proof of `deadline` is late. */
export function lateEpochsLeft(landings: readonly Landing[], deadline: number): number {
	const defaultMargin = limits.atRiskEpochs;
	if (landings.length < MIN_DEADLINES) return defaultMargin;
	const usual = slowMargin(landings, deadline);
	// A page after the default time leaves less time for a rescue. So most deadlines must have been slow, not only a few.
	const isAlwaysSlow = medianMargin(landings) - BRIEF_LATE_EPOCHS < defaultMargin;
	if (isAlwaysSlow) return Math.max(usual - BRIEF_LATE_EPOCHS, limits.marginEpochs);
	return Math.max(usual - LATE_EPOCHS, defaultMargin);
}

/** The margin of the slowest recent deadline, apart from one outlier. `landings` must not be empty. */
export function slowMargin(landings: readonly Landing[], deadline: number): number {
	const outliers = landings.length < OUTLIER_DEADLINES ? 0 : 1;
	const slowest = marginsSlowestFirst(landings)[outliers] as number;
	// The outlier may be this very deadline, and it may be slow every day, for example because of a slow disk.
	const previousTime = landings.find((landing) => landing.deadline === deadline);
	return Math.min(slowest, previousTime?.marginEpochs ?? slowest);
}

function medianMargin(landings: readonly Landing[]): number {
	return marginsSlowestFirst(landings)[Math.floor(landings.length / 2)] as number;
}

function marginsSlowestFirst(landings: readonly Landing[]): readonly number[] {
	return landings.map(({ marginEpochs }) => marginEpochs).sort((a, b) => a - b);
}

/**
 * Timers. Rules never compare `state.now` with a due time themselves. They call these functions, which record the
 * earliest time still ahead in `wakeAt`. The rules do not run again before then unless an event arrives, so an idle
 * node uses almost no CPU however many partitions it tracks.
 *
 * Example: at 1,000 ms a rule asks `isReached(state, 5_000)`. The answer is false, and the rules run again at 5,000 ms.
 *
 * The functions for epochs work alike. They count from a mark, which is an epoch with the local time at which this node
 * learned of it. `clock.own` is the mark of the local full node (epoch-clock.ts).
 */

import type { Epoch } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { currentEpoch, type EpochMark, latestReference, longEpochMs, reference } from './epoch-clock.ts';
import type { Runtime } from './state.ts';

/** Runs the rules at the next tick. To run them in this step, set `state.dirty`. */
export function wakeAtNextTick(state: Runtime): void {
	state.wakeAt = Number.MIN_SAFE_INTEGER;
}

/** Runs anti-entropy as soon as possible, even if the rules have nothing to do. */
export function wakeSync(state: Runtime): void {
	state.syncAt = Number.MIN_SAFE_INTEGER;
}

/** True if the next tick would handle an expired timer. */
export function hasExpiredTimer({ now, wakeAt, syncAt }: Runtime): boolean {
	return now >= Math.min(wakeAt, syncAt);
}

/** Reads the state at time `now`, outside a step, without setting any timer. */
export function inspect<T>(state: Runtime, now: number, read: () => T): T {
	const { wakeAt } = state;
	state.now = now;
	try {
		return read();
	} finally {
		state.wakeAt = wakeAt;
	}
}

/** Runs `rules` on a timer of their own, and returns the time at which they need to run again. */
export function withOwnTimer(state: Runtime, rules: () => void): number {
	const { wakeAt } = state;
	state.wakeAt = Number.MAX_SAFE_INTEGER;
	rules();
	const next = state.wakeAt;
	state.wakeAt = wakeAt;
	return next;
}

/** Runs the rules again at time `at`, unless that time has passed. */
export function setTimer(state: Runtime, at: number): void {
	if (state.now < at && at < state.wakeAt) state.wakeAt = at;
}

/** True from time `at` on. Before that, sets a timer for it. */
export function isReached(state: Runtime, at: number): boolean {
	setTimer(state, at);
	return state.now >= at;
}

/** The current epoch. Sets a timer for the next one. */
export function epochNow(state: Runtime): Epoch {
	const mark = referenceNow(state);
	const epoch = currentEpoch(state.clock, state.now);
	if (mark !== null && mark !== state.clock.own) setTimer(state, startOfEpoch(state, mark, epoch + 1));
	return epoch;
}

/** True once the current epoch is at least `target`. */
export function isEpochReached(state: Runtime, target: number): boolean {
	const mark = referenceNow(state);
	if (mark === null) return target <= -1;
	if (mark.epoch >= target) return true;
	// No timer is needed: the local epoch advances only with a `head` event.
	if (mark === state.clock.own) return false;
	return isReached(state, startOfEpoch(state, mark, target));
}

function startOfEpoch({ clock }: Runtime, mark: EpochMark, epoch: number): number {
	return mark.at + (epoch - mark.epoch) * longEpochMs(clock);
}

/**
 * True once at most `ms` remain until epoch `target`; null while no epoch is known. Chain nodes may report different
 * epochs. By default the later one counts, so that work starts in time. With `isConservative` the earlier one counts,
 * so that nothing is given up too soon.
 */
export function isWithin(
	state: Runtime,
	target: number,
	ms: number,
	oneEpochMs: number,
	isConservative = false,
): boolean | null {
	const trusted = referenceNow(state);
	const mark = isConservative ? trusted : latestReference(state.clock, state.now);
	return mark === null ? null : isReached(state, mark.at + (target - mark.epoch) * oneEpochMs - ms);
}

/** Like `reference`, but also sets a timer for the moment at which the local head becomes stale. */
function referenceNow(state: Runtime): EpochMark | null {
	const { clock, now } = state;
	const mark = reference(clock, now);
	if (mark !== null && mark === clock.own) setTimer(state, mark.at + limits.rankMs + 1);
	return mark;
}

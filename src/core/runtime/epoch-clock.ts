/**
 * Tracks the chain epoch and estimates the epoch duration. Epochs come from the local full node, or else from the
 * statements of chain nodes, and never from the wall clock. Monotonic time fills in between reports.
 *
 * Both the epoch and its duration are uncertain, so each has two readings. A rule that gives something up uses
 * `currentEpoch` and `longEpochMs`, which make a close seem further away. A rule that must start work in time uses
 * `latestEpoch` and `shortEpochMs`, which make it seem nearer.
 *
 * Example: a prover has no full node, and the two chain nodes report epochs 100 and 103. Its current epoch is 100, and
 * its latest epoch is 103. Both advance with local time until the next report.
 */

import { type Epoch, epoch } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';

/** Range of plausible epoch durations, from a fast test chain to ten times mainnet's. */
const EPOCH_LEAST_MS = 20;
const EPOCH_MOST_MS = 300_000;
/** Short and long sample windows for the epoch duration. */
const HEADS_SHORT = 5;
export const HEADS_LONG = 100;

/** An epoch and the monotonic time at which this node learned of it. */
export interface EpochMark {
	readonly epoch: number;
	readonly at: number;
}

export interface EpochClock {
	/** The configured epoch duration, if there is one. */
	readonly fixedMs: number | null;
	readonly guessMs: number;
	/** Observed epoch durations, oldest first. `recentMs` and `usualMs` are their short-term and long-term medians. */
	readonly intervals: number[];
	recentMs: number | null;
	usualMs: number | null;
	/** The latest head of the local full node. */
	own: EpochMark | null;
	/** The lower median of the epochs that chain nodes report. */
	others: EpochMark | null;
	/** The upper median of the same reports. */
	latest: EpochMark | null;
}

export function createEpochClock(fixedMs: number | null, guessMs: number): EpochClock {
	return { fixedMs, guessMs, intervals: [], recentMs: null, usualMs: null, own: null, others: null, latest: null };
}

/** Applies a new head of the local full node. */
export function observeHead(clock: EpochClock, head: EpochMark): void {
	if (clock.own !== null) learnInterval(clock, clock.own, head);
	if (clock.own?.epoch !== head.epoch) clock.own = head;
}

/** Samples the epoch duration from two successive local heads. */
export function learnInterval(clock: EpochClock, before: EpochMark, after: EpochMark): void {
	// Heads that queued up while this node was paused arrive in a burst. Do not sample them.
	const isBurst = after.at - before.at < EPOCH_LEAST_MS * (after.epoch - before.epoch);
	if (after.epoch > before.epoch && !isBurst) addSample(clock, intervalMs(before, after));
}

/** The mean epoch duration between two marks from one source. `after` must have the higher epoch. */
export function intervalMs(before: EpochMark, after: EpochMark): number {
	const ms = Math.floor((after.at - before.at) / (after.epoch - before.epoch));
	return Math.max(EPOCH_LEAST_MS, Math.min(EPOCH_MOST_MS, ms));
}

/** The estimate replaces the initial guess once there are `minSamples` samples. */
function addSample(clock: EpochClock, ms: number, minSamples: number = HEADS_SHORT): void {
	clock.intervals.push(ms);
	if (clock.intervals.length > HEADS_LONG) clock.intervals.shift();
	if (clock.intervals.length < minSamples) return;
	clock.recentMs = median(clock.intervals.slice(-HEADS_SHORT));
	clock.usualMs = median(clock.intervals);
}

/** Takes one duration per chain node, each a mean over several epochs. `longEpochMs` uses their upper median. */
export function learnFromPeers(clock: EpochClock, durations: readonly number[]): void {
	addSample(clock, median(durations), 1);
	// The lower median of the negated values gives the upper median.
	const upperMedian = -median(durations.map((ms) => -ms));
	clock.usualMs = Math.max(clock.usualMs ?? 0, upperMedian);
}

/**
 * The high estimate. Use it for decisions that give something up, such as declining a partition or skipping sectors.
 */
export function longEpochMs(clock: EpochClock): number {
	return epochMs(clock, Math.max);
}

/** The low estimate. Use it for decisions that add work, such as hedges and alarms. */
export function shortEpochMs(clock: EpochClock): number {
	return epochMs(clock, Math.min);
}

/** The current epoch, or -1 if unknown. Peer reports are extrapolated; a local head is not. */
export function currentEpoch(clock: EpochClock, now: number): Epoch {
	return epochFromMark(clock, reference(clock, now), now);
}

/** The current epoch according to `latestReference`. */
export function latestEpoch(clock: EpochClock, now: number): Epoch {
	return epochFromMark(clock, latestReference(clock, now), now);
}

function epochFromMark(clock: EpochClock, mark: EpochMark | null, now: number): Epoch {
	if (mark === null) return epoch(-1);
	if (mark === clock.own) return epoch(mark.epoch);
	return epoch(mark.epoch + Math.floor((now - mark.at) / longEpochMs(clock)));
}

/** Milliseconds until epoch `target` begins, negative afterwards. Null while no epoch is known. */
export function msUntil(clock: EpochClock, target: number, now: number, oneEpochMs: number): number | null {
	const mark = latestReference(clock, now);
	return mark === null ? null : (target - mark.epoch) * oneEpochMs - (now - mark.at);
}

/** The mark to count from. This is the local head unless it is stale: a stalled full node must not stop the clock. */
export function reference(clock: EpochClock, now: number): EpochMark | null {
	if (clock.own === null) return clock.others;
	const stale = now - clock.own.at > limits.rankMs;
	return stale && clock.others !== null && clock.others.epoch > clock.own.epoch ? clock.others : clock.own;
}

/**
 * The mark to count from for work that must finish before an epoch. Without a local head this is the upper median, so
 * that one of two chain nodes cannot make the mesh late while its full node catches up.
 */
export function latestReference(clock: EpochClock, now: number): EpochMark | null {
	const mark = reference(clock, now);
	return mark === clock.own ? mark : clock.latest;
}

function epochMs(clock: EpochClock, choose: (a: number, b: number) => number): number {
	if (clock.fixedMs !== null) return clock.fixedMs;
	if (clock.recentMs === null || clock.usualMs === null) return clock.guessMs;
	return choose(clock.recentMs, clock.usualMs);
}

/** The lower median. */
function median(values: readonly number[]): number {
	const sorted = new Float64Array(values).sort();
	return sorted[(sorted.length - 1) >>> 1] ?? 0;
}

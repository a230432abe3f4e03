/**
 * Every rule asks here how long a proof takes. The answer is a planning time: a cautious figure from a slot's recent
 * proofs (planning-time.ts), which an estimate carries as `p95Ms`. A slot that has one is called timed. The first half
 * of this file reads those times, and the second half updates them.
 *
 * A slot that has no time of its own gets the first of these that exists:
 * 1. that of the node's slowest timed slot in service;
 * 2. that of the node's proofs in any slot, which are kept in `durations`;
 * 3. the median of the peers' times;
 * 4. a guess.
 *
 * Invariant: a node with a timed slot in service plans with no longer times than it publishes. The forecast reads
 * those, so a prover waits at least as long as the operator was told.
 */

import { estimateKey, type NodeRecord, type ProofEstimate } from '../../codec/mesh/record.ts';
import { limits } from '../../domain/limits.ts';
import { type PoStProofType, proofShape } from '../../domain/proofs/proof.ts';
import type { EventOf } from '../api.ts';
import type { Partition } from '../deadlines/index.ts';
import { isPeerPresent } from '../membership/index.ts';
import { keys, markRecordChanged, put, SortedMap, writeNumbers } from '../runtime/index.ts';
import { filterOf, isAllowed } from './filters.ts';
import { estimateOf, planningMs, publishedTimes } from './planning-time.ts';
import { isReserve, type Uses } from './state.ts';
import { hasFailedRetry } from './status.ts';

/** Defaults until a proof is timed: a full partition on a slow GPU or on six slow cores, and a test partition on a CPU. */
const GUESS_LARGE_MS = 600_000;
const GUESS_SMALL_MS = 10_000;
const LARGE_SECTOR = 2 ** 34;
/** A partition that waits for a busy slot needs, on average, half of the running proof's time and then its own. */
const QUEUED_PROOFS = 1.5;

export type Timings = Uses<'peers' | 'slots' | 'durations'>;

/** How long the partition takes in a local slot. */
export function slotProofMs(state: Timings, partition: Partition, slot: string): number {
	return measuredMs(state, partition.item.proofType, slot) ?? slowestProofMs(state, partition);
}

/**
 * How long the partition takes if its slot is not known yet. When time is short, it gets the fastest working slot that
 * accepts it, or one that is nearly as fast. So with slots of 3, 4 and 25 minutes, this is 4.
 */
export function nodeProofMs(state: Timings, partition: Partition): number {
	const isUsable = (slot: string): boolean => {
		const filter = filterOf(state, slot);
		return !hasFailedRetry(state, slot) && (filter === undefined || isAllowed(filter, partition.item));
	};
	const times = state.slots.names.filter(isUsable).map((slot) => slotProofMs(state, partition, slot));
	if (times.length === 0) return slowestProofMs(state, partition);
	const fastestMs = Math.min(...times);
	return Math.max(fastestMs, ...times.filter((ms) => isNearlyAsFast(ms, fastestMs)));
}

/** True if a slot that needs `ms` ends sooner than a wait for the fastest one. */
export function isNearlyAsFast(ms: number, fastestMs: number): boolean {
	return ms < QUEUED_PROOFS * fastestMs;
}

/** Stands in where the slot's speed is unknown: for an untimed slot, and for the one that runs a peer's lease. */
export function slowestProofMs(state: Timings, partition: Partition): number {
	const { proofType } = partition.item;
	const timedMs = Math.max(0, ...state.slots.names.map((slot) => measuredMs(state, proofType, slot) ?? 0));
	return timedMs > 0 ? timedMs : recentProofMs(state, partition);
}

/** The time of this node's recent proofs in any slot. Without one, it is that of the peers, or a guess. */
export function recentProofMs(state: Timings, { item: { proofType } }: Partition): number {
	const knownMs = state.durations.get(proofType)?.estimate.p95Ms ?? peersMedianMs(state, proofType);
	return knownMs ?? (proofShape(proofType).sectorSize > LARGE_SECTOR ? GUESS_LARGE_MS : GUESS_SMALL_MS);
}

/** Each peer counts with its slowest device. */
function peersMedianMs(state: Uses<'peers'>, proofType: PoStProofType): number | undefined {
	const times: number[] = [];
	for (const peer of state.peers.values()) {
		if (!peer.record?.envelope.body.estimates.length || !isPeerPresent(state, peer)) continue;
		times.push(...publishedTimes(peer.record.envelope.body.estimates, proofType).slice(-1));
	}
	return times.sort((a, b) => a - b)[(times.length - 1) >>> 1];
}

/** Undefined for an untimed slot. */
export function measuredMs(state: Uses<'slots'>, proofType: PoStProofType, slot: string): number | undefined {
	return state.slots.times.get(timeKey(slot, proofType))?.p95Ms;
}

export function isTimed(state: Uses<'slots'>, { item }: Partition, slot: string): boolean {
	return measuredMs(state, item.proofType, slot) !== undefined;
}

/** Half of the slot's proofs end within this time. Nothing is planned with it: it only justifies a last attempt. */
export function evenChanceMs(state: Uses<'slots'>, proofType: PoStProofType, slot: string): number | undefined {
	return state.slots.times.get(timeKey(slot, proofType))?.p50Ms;
}

/**
 * The time for detecting a hung proof. An untimed slot may be slower than the others, so it gets twice the time of the
 * node's proofs. Those say nothing about a reserve slot.
 */
export function watchdogMs(state: Uses<'slots' | 'durations'>, { item }: Partition, slot: string): number | undefined {
	const timedMs = measuredMs(state, item.proofType, slot);
	const nodeMs = state.durations.get(item.proofType)?.estimate.p95Ms;
	if (timedMs !== undefined || nodeMs === undefined || isReserve(state.config, slot)) return timedMs;
	return state.slots.times.size === 0 ? nodeMs : 2 * nodeMs;
}

/**
 * What this node publishes, by proof type and device. Identical devices count as the slowest of them. Peers plan with
 * every listed device, so a slot that is out of service is listed only while no timed slot is in service.
 */
export function ownEstimates(state: Uses<'slots' | 'durations'>): readonly ProofEstimate[] {
	const { names, times } = state.slots;
	const byDevice = new SortedMap<string, ProofEstimate>();
	for (const [slotAndType, reported] of times) {
		const slot = slotAndType.slice(0, slotAndType.lastIndexOf('/'));
		const isReplaced = !names.includes(slot) && names.some((name) => times.has(timeKey(name, reported.proofType)));
		if (isReplaced || isReserve(state.config, slot)) continue;
		const key = estimateKey(reported);
		if (reported.p95Ms > (byDevice.get(key)?.p95Ms ?? 0)) byDevice.set(key, reported);
	}
	for (const [proofType, { estimate }] of state.durations) {
		if (!byDevice.values().some((reported) => reported.proofType === proofType))
			byDevice.set(estimateKey(estimate), estimate);
	}
	return byDevice.values().slice(0, limits.recordEstimates);
}

/** A record lists estimates for all the proof types that its node supports, or for none yet. */
export function supportsProofType({ estimates }: Pick<NodeRecord, 'estimates'>, proofType: PoStProofType): boolean {
	return estimates.length === 0 || estimates.some((reported) => reported.proofType === proofType);
}

export function onSlotTime(state: Uses<'slots'>, { slot, estimate: reported }: EventOf<'slot-time'>): void {
	state.slots.times.set(timeKey(slot, reported.proofType), reported);
	markRecordChanged(state);
}

/**
 * A slot that is too slow to finish would never report a longer time. So a proof that was abandoned after `ms` counts
 * as if it had taken that long. As in planning-time.ts, only the second in a row raises the planning time, or the first
 * in an untimed slot. That lasts until the slot has made a valid proof.
 */
export function learnUnfinished(state: Uses<'slots'>, proofType: PoStProofType, slot: string, ms: number): void {
	const { times, unfinished } = state.slots;
	const key = timeKey(slot, proofType);
	const estimate = times.get(key) ?? estimateOf(proofType, '', [ms]);
	if (ms < estimate.p95Ms) return;
	const plannedMs = planningMs([estimate.p95Ms, unfinished.get(key) ?? estimate.p95Ms, ms]);
	unfinished.set(key, ms);
	times.set(key, { ...estimate, p95Ms: plannedMs, p99Ms: Math.max(estimate.p99Ms, plannedMs) });
}

export function forgetUnfinished(state: Uses<'slots'>, proofType: PoStProofType, slot: string): void {
	state.slots.unfinished.delete(timeKey(slot, proofType));
}

export function onMeasured(state: Uses<'durations'>, { proofType, ms, engineChanged }: EventOf<'measured'>): void {
	if (engineChanged) resetDurations(state, proofType);
	learnDuration(state, proofType, ms);
	markRecordChanged(state);
}

export function learnDuration(state: Uses<'durations'>, proofType: PoStProofType, ms: number): void {
	const known = [...(state.durations.get(proofType)?.known ?? []), Math.max(1, ms)].slice(-limits.durations);
	setDurations(state, proofType, known);
	put(state, keys.durations(proofType), writeNumbers(known));
}

export function setDurations(state: Uses<'durations'>, proofType: PoStProofType, known: readonly number[]): void {
	if (known.length > 0) state.durations.set(proofType, { known, estimate: estimateOf(proofType, '', known) });
}

export function resetDurations(state: Uses<'durations'>, proofType: PoStProofType): void {
	state.durations.delete(proofType);
}

function timeKey(slot: string, proofType: PoStProofType): string {
	return `${slot}/${proofType}`;
}

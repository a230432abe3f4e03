/**
 * Estimates proof times from local proofs and from peers' records. T95 and T99 are nearest-rank percentiles of the time
 * for one proof.
 */

import { estimateKey, type NodeRecord, type ProofEstimate } from '../../codec/mesh/record.ts';
import { limits } from '../../domain/limits.ts';
import { type PoStProofType, proofShape } from '../../domain/proof.ts';
import type { EventOf } from '../api.ts';
import type { Partition } from '../deadlines/index.ts';
import { isPeerPresent } from '../membership/index.ts';
import { keys, markRecordChanged, put, SortedMap, writeNumbers } from '../runtime/index.ts';
import { type Estimate, isReserve, type Uses } from './state.ts';

/** Defaults until a proof is timed: a full partition on a slow GPU or on six slow cores, and a test partition on a CPU. */
const GUESS_LARGE_MS = 600_000;
const GUESS_SMALL_MS = 10_000;
const LARGE_SECTOR = 2 ** 34;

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

/** Precomputes the percentiles, which almost every scheduling decision reads. */
export function setDurations(state: Uses<'durations'>, proofType: PoStProofType, known: readonly number[]): void {
	if (known.length === 0) return;
	const estimate = { p95Ms: percentile(known, 95), p99Ms: percentile(known, 99) };
	state.durations.set(proofType, { known, estimate });
}

export function resetDurations(state: Uses<'durations'>, proofType: PoStProofType): void {
	state.durations.delete(proofType);
}

export function percentile(values: readonly number[], percent: number): number {
	const sorted = [...values].sort((a, b) => a - b);
	return sorted[Math.max(0, Math.ceil((sorted.length * percent) / 100) - 1)] ?? 0;
}

/**
 * Local estimates by proof type and device, taking the slowest of identical devices. A type that no slot has timed uses
 * the node's overall durations. Reserve slots are left out.
 */
export function ownEstimates(state: Uses<'slots' | 'durations'>): readonly ProofEstimate[] {
	const own = new SortedMap<string, ProofEstimate>();
	for (const [timed, reported] of state.slots.times) {
		if (isReserve(state.config, timed.slice(0, timed.lastIndexOf('/')))) continue;
		const key = estimateKey(reported);
		if (reported.p95Ms > (own.get(key)?.p95Ms ?? 0)) own.set(key, reported);
	}
	for (const [proofType, { known, estimate: all }] of state.durations) {
		if (own.values().some((reported) => reported.proofType === proofType)) continue;
		const entry = { proofType, device: '', p50Ms: percentile(known, 50), ...all };
		own.set(estimateKey(entry), entry);
	}
	return own.values().slice(0, limits.recordEstimates);
}

/** The local estimate, or else the median of the peers' estimates, so that no single peer decides. */
export function proofEstimate(state: Uses<'peers' | 'durations'>, proofType: PoStProofType): Estimate {
	const own = state.durations.get(proofType);
	if (own !== undefined) return own.estimate;
	const reports: Estimate[] = [];
	for (const peer of state.peers.values()) {
		if (!peer.record?.envelope.body.estimates.length || !isPeerPresent(state, peer)) continue;
		const reported = peer.record.envelope.body.estimates.filter((entry) => entry.proofType === proofType);
		// Assume the peer's slowest device, since any of them may get the partition.
		const [slowest] = reported.toSorted((a, b) => b.p99Ms - a.p99Ms);
		if (slowest !== undefined) reports.push(slowest);
	}
	const guess = proofShape(proofType).sectorSize > LARGE_SECTOR ? GUESS_LARGE_MS : GUESS_SMALL_MS;
	reports.sort((a, b) => a.p99Ms - b.p99Ms);
	return reports[(reports.length - 1) >>> 1] ?? { p95Ms: guess, p99Ms: guess };
}

/** A record lists estimates for all the proof types that its node supports, or for none yet. */
export function supportsProofType({ estimates }: Pick<NodeRecord, 'estimates'>, proofType: PoStProofType): boolean {
	return estimates.length === 0 || estimates.some((reported) => reported.proofType === proofType);
}

export function onSlotTime(state: Uses<'slots'>, { slot, estimate: reported }: EventOf<'slot-time'>): void {
	state.slots.times.set(timeKey(slot, reported.proofType), reported);
	markRecordChanged(state);
}

/** Records that proofs in the slot take at least `ms`. */
export function raiseSlotEstimate(state: Uses<'slots'>, proofType: PoStProofType, slot: string, ms: number): void {
	const known = measuredIn(state, proofType, slot);
	const p95Ms = Math.max(known?.p95Ms ?? 0, ms);
	const p99Ms = Math.max(known?.p99Ms ?? 0, p95Ms);
	state.slots.times.set(timeKey(slot, proofType), { proofType, device: '', p50Ms: p95Ms, ...known, p95Ms, p99Ms });
}

/** The slot's own estimate, or else the node's. */
export function slotEstimate(
	state: Uses<'peers' | 'slots' | 'durations'>,
	proofType: PoStProofType,
	slot: string,
): Estimate {
	return measuredIn(state, proofType, slot) ?? proofEstimate(state, proofType);
}

/**
 * The estimate for detecting a hung proof. An untimed slot may be slower than the others, so it gets twice the node's
 * T95. The node's times say nothing about a reserve slot.
 */
export function watchdogEstimate(
	state: Uses<'slots' | 'durations'>,
	{ item: { proofType } }: Partition,
	slot: string | null,
): Estimate | undefined {
	const timed = slot === null ? undefined : measuredIn(state, proofType, slot);
	if (slot !== null && isReserve(state.config, slot)) return timed;
	const known = state.durations.get(proofType)?.estimate;
	if (timed !== undefined || known === undefined || state.slots.times.size === 0) return timed ?? known;
	return { ...known, p95Ms: 2 * known.p95Ms };
}

export function halfProofMs(state: Uses<'peers' | 'slots' | 'durations'>, { item }: Partition, slot: string): number {
	return Math.floor(slotEstimate(state, item.proofType, slot).p95Ms / 2);
}

/** Sort key: the fastest slot first, untimed slots last. */
export function speedRank(state: Uses<'slots'>, { item }: Partition, slot: string): number {
	return measuredIn(state, item.proofType, slot)?.p95Ms ?? Number.MAX_SAFE_INTEGER;
}

export function isTimed(state: Uses<'slots'>, { item }: Partition, slot: string): boolean {
	return measuredIn(state, item.proofType, slot) !== undefined;
}

export function measuredIn(state: Uses<'slots'>, proofType: PoStProofType, slot: string): ProofEstimate | undefined {
	return state.slots.times.get(timeKey(slot, proofType));
}

function timeKey(slot: string, proofType: PoStProofType): string {
	return `${slot}/${proofType}`;
}

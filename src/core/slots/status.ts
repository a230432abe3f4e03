/** Tracks which slots are in service, busy or failing. */

import type { WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { circuitName } from '../../domain/parameters.ts';
import type { EventOf } from '../api.ts';
import { clearAlarm, del, keys, markRecordChanged, type Runtime, raiseAlarm } from '../runtime/index.ts';
import { isReserve, splitReserves, type Uses } from './state.ts';

/** One failure may be caused by the partition. Two in a row point to the slot. */
const FAILURES_TO_ALARM = 2;

const FALLBACK_ADVICE =
	'The slot proves this sector size with another engine, which `poster-node nodes` shows. The node tries the failed engine again when it is idle. After a hang, check the disk or share of the parameters. If the alarm stays, test the memory of the machine. On a GPU, check the driver. On a CPU, set arithmetic = "blst" in [proofs] and restart the node.';

/** The number of slots in service that the roster lets this node use. */
export function ownCapacity(state: Uses<'roster' | 'slots'>): number {
	return Math.min(state.slots.names.length, state.roster.byId.get(state.config.self)?.slots ?? 0);
}

export function onSlots(state: Uses<'slots'>, { slots, out = [] }: EventOf<'slots'>): void {
	for (const { slot } of state.slots.out) {
		if (!out.some((still) => still.slot === slot)) clearAlarm(state, 'slot-out-of-service', slot);
	}
	Object.assign(state.slots, splitReserves(state.config, state.slots.draining ? [] : slots));
	state.slots.out = out.slice(0, limits.slots);
	for (const { slot, ...why } of state.slots.out) raiseAlarm(state, 'slot-out-of-service', slot, why);
	markRecordChanged(state);
	state.dirty = true;
}

/** Takes every slot out of service, so that peers stop counting on this node. */
export function drainSlots(state: Uses<'slots'>): void {
	state.slots.draining = true;
	onSlots(state, { type: 'slots', slots: [], out: state.slots.out });
}

export function occupySlot(state: Uses<'slots'>, work: WorkId, slot: string): void {
	state.slots.busy.set(slot, work);
	markRecordChanged(state);
}

/** Call this when the prover has answered, not when it is told to cancel. */
export function freeSlot(state: Uses<'slots'>, work: WorkId, slot: string): void {
	if (state.slots.busy.get(slot) === work) state.slots.busy.delete(slot);
	markRecordChanged(state);
	state.dirty = true;
}

export function isFailing(state: Uses<'slots'>, slot: string): boolean {
	return (state.slots.failures.get(slot) ?? 0) >= FAILURES_TO_ALARM;
}

/** The slot itself, or the main slot of a spare one. */
export function mainSlotOf({ config }: Runtime, name: string): string {
	return config.spareSlots?.find(({ slot }) => slot === name)?.spareOf ?? name;
}

export function hasFailedLast(state: Uses<'slots'>, slot: string): boolean {
	return state.slots.failedLast.has(mainSlotOf(state, slot));
}

/** Any attempt that ended in the slot without a valid proof, even if the partition may be the cause. */
export function noteFailedAttempt(state: Uses<'slots'>, slot: string): void {
	state.slots.failedLast.set(mainSlotOf(state, slot), true);
}

/** No partition makes a prover hang, and a second hang could take until the close to show. */
export function noteSlotFailure(
	state: Uses<'slots'>,
	slot: string,
	why: string,
	isHung: boolean,
	device?: EventOf<'prove-failed'>['device'],
): void {
	const failures = (state.slots.failures.get(slot) ?? 0) + 1;
	state.slots.failures.set(slot, failures);
	if (failures < FAILURES_TO_ALARM && !isHung) return;
	raiseAlarm(state, 'slot-fails', slot, { failures, code: why, ...device, ...(isHung && { severity: 'critical' }) });
}

/** A main slot and its spare one share a worker, so a valid proof clears both. */
export function noteSlotSuccess(state: Uses<'slots'>, slot: string): void {
	const main = mainSlotOf(state, slot);
	state.slots.failedLast.delete(main);
	for (const name of state.slots.failures.keys().filter((failed) => mainSlotOf(state, failed) === main)) {
		state.slots.failures.delete(name);
		clearAlarm(state, 'slot-fails', name);
	}
}

export function onMeasureFailed(state: Uses<'slots'>, { slot, reason, advice }: EventOf<'measure-failed'>): void {
	state.slots.failures.set(slot, FAILURES_TO_ALARM);
	state.slots.measureFailed = true;
	markRecordChanged(state);
	raiseAlarm(state, 'slot-fails', slot, { reason, ...(advice !== undefined && { advice }) });
}

/**
 * Raises an alarm while a slot has a failed engine. If that changes the slot's engine, the learned durations are
 * dropped, because the slower fallback would look hung.
 */
export function onOwnProver(state: Uses<'durations'>, event: EventOf<'own-prover'>): void {
	const { slot, proofType, failure, keepsTimes } = event;
	const subject = `${slot}, ${circuitName(proofType)}`;
	if (failure === null) {
		clearAlarm(state, 'own-prover', subject);
		return;
	}
	raiseAlarm(state, 'own-prover', subject, { reason: failure, advice: FALLBACK_ADVICE });
	if (keepsTimes || isReserve(state.config, slot)) return;
	state.durations.delete(proofType);
	del(state, keys.durations(proofType));
	markRecordChanged(state);
}

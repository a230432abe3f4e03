/** Tracks which slots are in service, busy or failing. */

import type { WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { circuitName } from '../../domain/proofs/parameters.ts';
import type { EventOf } from '../api.ts';
import { clearAlarm, del, keys, markRecordChanged, raiseAlarm } from '../runtime/index.ts';
import { isReserve, splitReserves, type Uses } from './state.ts';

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
	return state.slots.states.get(slot)?.state === 'failing';
}

/**
 * True after two failures in a row. A single hang already makes a slot `failing`, but a GPU's retry usually ends long
 * before a reserve slot's proof would. So the core still counts on the slot until that retry fails.
 */
export function hasFailedRetry(state: Uses<'slots'>, slot: string): boolean {
	return (state.slots.states.get(slot)?.failures ?? 0) > 1;
}

export function hasFailedLast(state: Uses<'slots'>, slot: string): boolean {
	return isFailing(state, slot) || state.slots.states.get(slot)?.state === 'retrying';
}

export function onSlotState(state: Uses<'slots'>, event: EventOf<'slot-state'>): void {
	state.slots.states.set(event.slot, { state: event.state, failures: event.failures });
	if (event.state !== 'failing' || state.slots.measureFailed) return;
	state.slots.measureFailed = true;
	markRecordChanged(state);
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

/**
 * A recorded step holds the event and its time for replay, a checksum of the output to detect divergence, and the
 * decisions and alarms for display.
 */

import { PosterError } from '../../domain/errors.ts';
import type { Alarm, Decision, Event, Step } from '../api.ts';
import type { Packer } from './packer.ts';

export type Notice = Decision | Alarm;

export interface RecordedStep {
	readonly event: Event;
	readonly now: number;
	/** Null if the core threw on this event. */
	readonly outcome: {
		/** A checksum of the writes and effects. Empty if the step had none. */
		readonly mark: Uint8Array;
		readonly said: readonly Notice[];
	} | null;
}

/**
 * Call this before the step, so that an event that crashes the core is recorded. `sinceMs` is the time since the
 * previous step.
 */
export function putEvent(packer: Packer, event: Event, sinceMs: number): void {
	packer.put(sinceMs);
	if (event.type === 'statement') {
		const { type, envelope, raw, relay, ageMs } = event;
		packer.put({ type, statement: { envelope, raw }, relay, ageMs });
	} else {
		packer.put(event);
	}
}

export function putOutcome(packer: Packer, mark: Uint8Array, notices: readonly Notice[]): void {
	packer.put(notices.length === 0 ? mark : [mark, ...notices]);
}

/** Encodes a step's output on its own, so that equal outputs give equal bytes. */
export function packStep(packer: Packer, { persist, after }: Step): Uint8Array {
	packer.reset();
	packer.put(persist);
	packer.put(after);
	return packer.take();
}

export function noticesOf({ after }: Step): readonly Notice[] {
	return after.flatMap((effect): Notice[] => {
		if (effect.type === 'decision') return [effect.decision];
		return effect.type === 'alarm' ? [effect.alarm] : [];
	});
}

/** Reads what `putEvent` and `putOutcome` wrote. `before` is the time of the previous step. Throws `bad-packed`. */
export function* readSteps(values: Iterable<unknown>, before: number): Generator<RecordedStep> {
	let now = before;
	const parts: unknown[] = [];
	for (const value of values) {
		parts.push(value);
		if (parts.length < 3) continue;
		const [sinceMs, event, outcome] = parts.splice(0);
		now += wholeMs(sinceMs);
		yield { event: eventOf(event), now, outcome: outcomeOf(outcome) };
	}
	const [sinceMs, event] = parts;
	if (event !== undefined) yield { event: eventOf(event), now: now + wholeMs(sinceMs), outcome: null };
}

function eventOf(value: unknown): Event {
	if (typeof value !== 'object' || value === null || !('type' in value)) throw badStep('an event has no type');
	if (value.type !== 'statement') return value as Event;
	if (!('statement' in value)) throw badStep('a statement is missing');
	const { statement, ...event } = value;
	return { ...event, ...(statement as object) } as Event;
}

function outcomeOf(value: unknown): RecordedStep['outcome'] {
	const [mark, ...notices] = Array.isArray(value) ? value : [value];
	if (!(mark instanceof Uint8Array)) throw badStep('a step has no checksum');
	if (!notices.every((one) => typeof one === 'object' && one !== null)) throw badStep('a decision is not an object');
	return { mark, said: notices };
}

function wholeMs(value: unknown): number {
	if (typeof value !== 'number') throw badStep('a step has no time');
	return value;
}

function badStep(why: string): PosterError {
	return new PosterError('bad-packed', `malformed recording: ${why}`);
}

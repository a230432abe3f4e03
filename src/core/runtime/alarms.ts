/** Active alarms, at most one for each code and subject. */

import { limits } from '../../domain/limits.ts';
import type { Alarm, AlarmCode } from '../api.ts';
import { emit, type Facts, ignore } from './outbox.ts';
import type { Runtime } from './state.ts';
import { isReached } from './timers.ts';

/** These alarms report a past action of a peer or an external sender. No event resolves them, so they expire. */
const EXPIRING_ALARMS: readonly AlarmCode[] = [
	'bad-result',
	'bad-submission',
	'announcement-differs',
	'foreign-message',
	'roster-conflict',
];

/**
 * Raises an alarm unless it is already active. When the table is full, an alarm of the most frequent code is dropped,
 * possibly this one. It is one of the miner that has the most. So one problem in a thousand partitions neither hides
 * other alarms nor makes them flap. One alarm of that code gets the fact `omitted`.
 */
export function raiseAlarm(state: Runtime, code: AlarmCode, subject: string, facts: Facts = {}): void {
	const key = `${code}/${subject}`;
	const known = state.alarms.get(key);
	if (known !== undefined) {
		known.at = state.now;
		return;
	}
	if (state.alarms.size >= limits.alarms) {
		const frequent = largestGroup(
			state.alarms.values().map((raised) => raised.alarm),
			(alarm) => alarm.code,
		);
		const most = largestGroup(frequent, (alarm) => alarm.facts['miner']);
		const own = frequent.filter((alarm) => alarm.facts['miner'] === facts['miner']);
		const [first] = most;
		const marked = frequent.find((alarm) => alarm !== first && 'omitted' in alarm.facts) ?? frequent.at(-1);
		if (marked !== undefined) updateAlarm(state, marked.code, marked.subject, { omitted: 1 });
		if (first === undefined || (first.code === code && most.length <= own.length + 1)) {
			ignore(state, 'too-many-alarms');
			return;
		}
		clearAlarm(state, first.code, first.subject);
	}
	const raised = { code, subject, facts };
	state.alarms.set(key, { alarm: raised, at: state.now });
	emit(state, { type: 'alarm', alarm: raised });
}

/** Keeps the figures of an active alarm current, without reporting it again. */
export function updateAlarm(state: Runtime, code: AlarmCode, subject: string, facts: Facts): void {
	const key = `${code}/${subject}`;
	const known = state.alarms.get(key);
	if (known === undefined || Object.entries(facts).every(([name, value]) => known.alarm.facts[name] === value)) return;
	state.alarms.set(key, { ...known, alarm: { ...known.alarm, facts: { ...known.alarm.facts, ...facts } } });
}

function largestGroup(alarms: readonly Alarm[], groupOf: (alarm: Alarm) => unknown): readonly Alarm[] {
	return [...Map.groupBy(alarms, groupOf).values()].reduce(
		(most, some) => (some.length > most.length ? some : most),
		[],
	);
}

export function clearAlarm(state: Runtime, code: AlarmCode, subject: string): void {
	// Fast path: this runs for every received record.
	if (state.alarms.size === 0) return;
	if (state.alarms.delete(`${code}/${subject}`)) emit(state, { type: 'alarm-cleared', code, subject });
}

export function clearAlarmsOf(state: Runtime, subject: string): void {
	for (const { alarm: raised } of state.alarms.values()) {
		if (raised.subject === subject) clearAlarm(state, raised.code, subject);
	}
}

/** Clears expiring alarms whose cause has not recurred for `limits.alarmMs`. */
export function expireAlarms(state: Runtime): void {
	for (const { alarm: raised, at } of state.alarms.values()) {
		if (EXPIRING_ALARMS.includes(raised.code) && isReached(state, at + limits.alarmMs)) {
			clearAlarm(state, raised.code, raised.subject);
		}
	}
}

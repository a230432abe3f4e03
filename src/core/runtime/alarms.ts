/**
 * The core's active alarms. The rules raise an alarm in every run in which they find its cause, and this table reports
 * it only once. An alarm's `code` names the problem, and its `subject` what has it, such as a partition or a slot.
 */

import { limits } from '../../domain/limits.ts';
import { ALARMS, alarmOf, type Code, type Facts } from '../../domain/monitoring/alarms.ts';
import { emit, ignore } from './outbox.ts';
import type { Runtime } from './state.ts';
import { isReached } from './timers.ts';

/** Raises an alarm unless it is already active. */
export function raiseAlarm<C extends Code>(state: Runtime, code: C, subject: string, facts: Facts<C>): void {
	const key = `${code}/${subject}`;
	const active = state.alarms.get(key);
	if (active !== undefined) {
		active.at = state.now;
		return;
	}
	// Most subjects are partitions, members or slots, whose numbers are limited. But an alarm about a past action can have
	// any number, such as one for each external message.
	const alike =
		ALARMS[code].ends === 'quiet' ? [...state.alarms.values()].filter(({ alarm }) => alarm.code === code) : [];
	const last = alike[limits.alarms - 1]?.alarm;
	if (last !== undefined) {
		updateAlarm(state, last.code, last.subject, { omitted: 1 });
		ignore(state, 'too-many-alarms');
		return;
	}
	const raised = alarmOf(code, subject, facts);
	state.alarms.set(key, { alarm: raised, at: state.now });
	emit(state, { type: 'alarm', alarm: raised });
}

/** Keeps the figures of an active alarm current, without reporting it again. */
export function updateAlarm<C extends Code>(state: Runtime, code: C, subject: string, facts: Partial<Facts<C>>): void {
	const key = `${code}/${subject}`;
	const active = state.alarms.get(key);
	const before = alarmFacts(state, code, subject);
	if (active === undefined || before === undefined) return;
	if (Object.entries(facts).every(([name, value]) => before[name as keyof Facts<C>] === value)) return;
	// A step is the command that goes with the advice (domain/monitoring/setup.ts), so new advice drops the old step.
	const { step: _step, target: _target, amountFil: _amount, ...withoutStep } = before;
	const kept = ('advice' in facts ? withoutStep : before) as Facts<C>;
	state.alarms.set(key, { ...active, alarm: alarmOf(code, subject, { ...kept, ...facts }) });
}

/** Undefined unless the alarm is active. */
export function alarmFacts<C extends Code>(
	state: Pick<Runtime, 'alarms'>,
	code: C,
	subject: string,
): Facts<C> | undefined {
	return state.alarms.get(`${code}/${subject}`)?.alarm.facts as Facts<C> | undefined;
}

export function clearAlarm(state: Runtime, code: Code, subject: string): void {
	// Fast path: this runs for every received record.
	if (state.alarms.size === 0) return;
	if (state.alarms.delete(`${code}/${subject}`)) emit(state, { type: 'alarm-cleared', code, subject });
}

export function clearAlarmsOf(state: Runtime, subject: string): void {
	for (const { alarm: raised } of state.alarms.values()) {
		if (raised.subject === subject) clearAlarm(state, raised.code, subject);
	}
}

/** Clears the alarms about a past action that has not recurred for `limits.alarmMs`. */
export function expireAlarms(state: Runtime): void {
	for (const { alarm: raised, at } of state.alarms.values()) {
		if (ALARMS[raised.code].ends === 'quiet' && isReached(state, at + limits.alarmMs)) {
			clearAlarm(state, raised.code, raised.subject);
		}
	}
}

/** Active alarms, at most one for each code and subject. */

import { ALARMS, type Alarm, alarmOf, type Code, type Facts } from '../../domain/alarms.ts';
import { limits } from '../../domain/limits.ts';
import { emit, ignore } from './outbox.ts';
import type { Runtime } from './state.ts';
import { isReached } from './timers.ts';

/**
 * Raises an alarm unless it is already active. A full table drops one alarm of the most frequent code, from the miner
 * that has the most of them. That may be the new alarm. So a problem in a thousand partitions hides no other alarm.
 * One remaining alarm of that code gets the fact `omitted`.
 */
export function raiseAlarm<C extends Code>(state: Runtime, code: C, subject: string, facts: Facts<C>): void {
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
		// `frequent` are the alarms of the most frequent code. Of these, `most` belong to the miner that has the most, and
		// `own` to the new alarm's miner. The new alarm is dropped if it would make its own group as large as `most`.
		const most = largestGroup(frequent, (alarm) => alarm.facts.miner);
		const own = frequent.filter((alarm) => alarm.facts.miner === facts.miner);
		const [first] = most;
		const marked = frequent.find((alarm) => alarm !== first && 'omitted' in alarm.facts) ?? frequent.at(-1);
		if (marked !== undefined) updateAlarm(state, marked.code, marked.subject, { omitted: 1 });
		if (first === undefined || (first.code === code && most.length <= own.length + 1)) {
			ignore(state, 'too-many-alarms');
			return;
		}
		clearAlarm(state, first.code, first.subject);
	}
	const raised = alarmOf(code, subject, facts);
	state.alarms.set(key, { alarm: raised, at: state.now });
	emit(state, { type: 'alarm', alarm: raised });
}

/** Keeps the figures of an active alarm current, without reporting it again. */
export function updateAlarm<C extends Code>(state: Runtime, code: C, subject: string, facts: Partial<Facts<C>>): void {
	const key = `${code}/${subject}`;
	const known = state.alarms.get(key);
	const before = alarmFacts(state, code, subject);
	if (known === undefined || before === undefined) return;
	if (Object.entries(facts).every(([name, value]) => before[name as keyof Facts<C>] === value)) return;
	// A step is the command that goes with the advice (domain/setup.ts), so new advice drops the old step.
	const { step: _step, target: _target, amountFil: _amount, ...rest } = before;
	const kept = ('advice' in facts ? rest : before) as Facts<C>;
	state.alarms.set(key, { ...known, alarm: alarmOf(code, subject, { ...kept, ...facts }) });
}

/** Undefined unless the alarm is active. */
export function alarmFacts<C extends Code>(
	state: Pick<Runtime, 'alarms'>,
	code: C,
	subject: string,
): Facts<C> | undefined {
	return state.alarms.get(`${code}/${subject}`)?.alarm.facts as Facts<C> | undefined;
}

function largestGroup(alarms: readonly Alarm[], groupOf: (alarm: Alarm) => unknown): readonly Alarm[] {
	return [...Map.groupBy(alarms, groupOf).values()].reduce(
		(most, some) => (some.length > most.length ? some : most),
		[],
	);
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

/**
 * Alarms that do not depend on the core's state. They appear in `status`, `claims`, `/events`, the log and the metrics
 * exactly like core alarms.
 */

import type { Alarm, AlarmCode, ItemFilter, View } from '../../../core/api.ts';
import type { CoreReader } from '../../../core/reader.ts';
import type { Code } from '../../../domain/alarms.ts';
import { limits } from '../../../domain/limits.ts';
import { inTurns } from '../../../domain/turns.ts';

/** Both raise `deadline-missed`, for different partitions. */
export type NodeAlarmCode = Exclude<Code, AlarmCode> | 'deadline-missed';

/** What is wrong, how to fix it, and any figures that help. */
export type AlarmFacts = Alarm['facts'] & { readonly reason: string; readonly advice: string };

/** A core alarm or a node alarm. */
export interface AnyAlarm extends Omit<Alarm, 'code'> {
	readonly code: Code;
}

export interface AlarmListener {
	alarm(alarm: AnyAlarm): void;
	alarmCleared(code: AnyAlarm['code'], subject: string): void;
}

/** At most one alarm is active per code and subject. All methods are idempotent, so a check can call them on every run. */
export class NodeAlarms {
	readonly #listener: AlarmListener;
	readonly #active = new Map<NodeAlarmCode, Map<string, AnyAlarm>>();
	/** By code: a lower bound on the alarms that exceed the limit. */
	readonly #omitted = new Map<NodeAlarmCode, number>();

	constructor(listener: AlarmListener) {
		this.#listener = listener;
	}

	/** Raising an active alarm only updates its facts. Each code has its own limit, so one cannot hide another. */
	raise(code: NodeAlarmCode, subject: string, facts: AlarmFacts): void {
		const bySubject = this.#active.get(code) ?? new Map<string, AnyAlarm>();
		const isNew = !bySubject.has(subject);
		if (isNew && bySubject.size >= limits.alarms) {
			this.#omitted.set(code, this.#omitted.get(code) || 1);
			return;
		}
		const alarm = { code, subject, facts };
		this.#active.set(code, bySubject.set(subject, alarm));
		if (isNew) this.#listener.alarm(alarm);
	}

	clear(code: NodeAlarmCode, subject: string): void {
		if (!this.#active.get(code)?.delete(subject)) return;
		this.#omitted.delete(code);
		this.#listener.alarmCleared(code, subject);
	}

	/** Raises `code` for the given subjects and clears it for all others. Beyond the limit, the miners take turns. */
	replace(code: NodeAlarmCode, bySubject: ReadonlyMap<string, AlarmFacts>): void {
		const kept =
			bySubject.size <= limits.alarms
				? bySubject
				: new Map(inTurns([...bySubject], ([, facts]) => facts['miner']).slice(0, limits.alarms));
		for (const subject of this.#active.get(code)?.keys() ?? []) {
			if (!kept.has(subject)) this.clear(code, subject);
		}
		for (const [subject, facts] of kept) this.raise(code, subject, facts);
		this.#omitted.set(code, bySubject.size - kept.size);
	}

	/** The first alarm of a code that exceeds the limit has the fact `omitted`. */
	list(): readonly AnyAlarm[] {
		return [...this.#active].flatMap(([code, bySubject]) => {
			const omitted = this.#omitted.get(code);
			return [...bySubject.values()].map((alarm, index) =>
				omitted && index === 0
					? { ...alarm, facts: { ...alarm.facts, omitted: omitted + Number(alarm.facts['omitted'] ?? 0) } }
					: alarm,
			);
		});
	}
}

export interface NodeView extends Omit<View, 'alarms'> {
	readonly alarms: readonly AnyAlarm[];
}

/** The core's view, with the node's alarms and the core's in one list. Every report starts from it. */
export function nodeView(core: Pick<CoreReader, 'view'>, alarms: NodeAlarms, shows: ItemFilter): NodeView {
	const view = core.view(shows);
	return { ...view, alarms: [...alarms.list(), ...view.alarms] };
}

/**
 * Alarms that do not depend on the core's state. They appear in `status`, `claims`, `/events`, the log and the metrics
 * exactly like core alarms.
 */

import type { ItemFilter, View } from '../../../core/api.ts';
import type { CoreReader } from '../../../core/reader.ts';
import { type Alarm, alarmOf, type Code, type Facts } from '../../../domain/alarms.ts';
import { limits } from '../../../domain/limits.ts';
import { inTurns } from '../../../domain/turns.ts';

export interface AlarmListener {
	alarm(alarm: Alarm): void;
	alarmCleared(code: Code, subject: string): void;
}

/** At most one alarm is active per code and subject. All methods are idempotent, so a check can call them on every run. */
export class NodeAlarms {
	readonly #listener: AlarmListener;
	readonly #active = new Map<Code, Map<string, Alarm>>();
	/** By code: a lower bound on the alarms that exceed the limit. */
	readonly #omitted = new Map<Code, number>();

	constructor(listener: AlarmListener) {
		this.#listener = listener;
	}

	/** Raising an active alarm only updates its facts. Each code has its own limit, so one cannot hide another. */
	raise<C extends Code>(code: C, subject: string, facts: Facts<C>): void {
		const bySubject = this.#active.get(code) ?? new Map<string, Alarm>();
		const isNew = !bySubject.has(subject);
		if (isNew && bySubject.size >= limits.alarms) {
			this.#omitted.set(code, this.#omitted.get(code) || 1);
			return;
		}
		const alarm = alarmOf(code, subject, facts);
		this.#active.set(code, bySubject.set(subject, alarm));
		if (isNew) this.#listener.alarm(alarm);
	}

	clear(code: Code, subject: string): void {
		if (!this.#active.get(code)?.delete(subject)) return;
		this.#omitted.delete(code);
		this.#listener.alarmCleared(code, subject);
	}

	/**
	 * Raises `code` for the given subjects and clears it for all others. If they exceed the limit, it keeps the first
	 * alarm of each miner, then the second of each, and so on, so that one miner cannot crowd out the others.
	 */
	replace<C extends Code>(code: C, bySubject: ReadonlyMap<string, Facts<C>>): void {
		const kept =
			bySubject.size <= limits.alarms
				? bySubject
				: new Map(inTurns([...bySubject], ([, facts]) => facts.miner).slice(0, limits.alarms));
		for (const subject of this.#active.get(code)?.keys() ?? []) {
			if (!kept.has(subject)) this.clear(code, subject);
		}
		for (const [subject, facts] of kept) this.raise(code, subject, facts);
		this.#omitted.set(code, bySubject.size - kept.size);
	}

	/** The first alarm of a code that exceeds the limit has the fact `omitted`. */
	list(): readonly Alarm[] {
		return [...this.#active].flatMap(([code, bySubject]) => {
			const omitted = this.#omitted.get(code);
			const alarms = [...bySubject.values()];
			const [first] = alarms;
			if (!omitted || first === undefined) return alarms;
			const facts = { ...first.facts, omitted: omitted + (first.facts.omitted ?? 0) };
			return alarms.with(0, alarmOf(code, first.subject, facts));
		});
	}
}

/** The core's view, with the node's alarms and the core's in one list. Every report starts from it. */
export function nodeView(core: Pick<CoreReader, 'view'>, alarms: NodeAlarms, shows: ItemFilter): View {
	const view = core.view(shows);
	return { ...view, alarms: [...alarms.list(), ...view.alarms] };
}

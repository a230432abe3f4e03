/**
 * Alarms that do not depend on the core's state. They appear in `status`, `claims`, `/events`, the log and the metrics
 * exactly like core alarms.
 */

import type { ItemFilter, View } from '../../../core/api.ts';
import type { CoreReader } from '../../../core/reader.ts';
import { type Alarm, alarmOf, type Code, type Facts } from '../../../domain/monitoring/alarms.ts';

export interface AlarmListener {
	alarm(alarm: Alarm): void;
	alarmCleared(code: Code, subject: string): void;
}

/**
 * At most one alarm is active per code and subject. All methods are idempotent, so a check can call them on every run.
 *
 * The table needs no limit of its own. A subject is something whose number is already limited, such as a miner, a
 * member or a storage path.
 */
export class NodeAlarms {
	readonly #listener: AlarmListener;
	readonly #active = new Map<Code, Map<string, Alarm>>();

	constructor(listener: AlarmListener) {
		this.#listener = listener;
	}

	/** Raising an active alarm only updates its facts. */
	raise<C extends Code>(code: C, subject: string, facts: Facts<C>): void {
		const bySubject = this.#active.get(code) ?? new Map<string, Alarm>();
		const isNew = !bySubject.has(subject);
		const alarm = alarmOf(code, subject, facts);
		this.#active.set(code, bySubject.set(subject, alarm));
		if (isNew) this.#listener.alarm(alarm);
	}

	clear(code: Code, subject: string): void {
		if (this.#active.get(code)?.delete(subject)) this.#listener.alarmCleared(code, subject);
	}

	/** Raises `code` for the given subjects and clears it for all others. */
	replace<C extends Code>(code: C, bySubject: ReadonlyMap<string, Facts<C>>): void {
		for (const subject of this.#active.get(code)?.keys() ?? []) {
			if (!bySubject.has(subject)) this.clear(code, subject);
		}
		for (const [subject, facts] of bySubject) this.raise(code, subject, facts);
	}

	list(): readonly Alarm[] {
		return [...this.#active.values()].flatMap((bySubject) => [...bySubject.values()]);
	}
}

/** The core's view, with the node's alarms and the core's in one list. Every report starts from it. */
export function nodeView(core: Pick<CoreReader, 'view'>, alarms: NodeAlarms, shows: ItemFilter): View {
	const view = core.view(shows);
	return { ...view, alarms: [...alarms.list(), ...view.alarms] };
}

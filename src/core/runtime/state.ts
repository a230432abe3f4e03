/** State that every module shares: the configuration, the time and the output of the current step. */

import type { Envelope, Statement } from '../../codec/mesh/envelope.ts';
import type { Write } from '../../domain/write.ts';
import type { Alarm, CoreConfig, Effect } from '../api.ts';
import { createEpochClock, type EpochClock } from './epoch-clock.ts';
import { SortedMap } from './sorted-map.ts';

export type StatementOf<K extends Envelope['kind']> = Statement<Extract<Envelope, { readonly kind: K }>>;

export interface ActiveAlarm {
	readonly alarm: Alarm;
	/** When its cause last occurred. */
	at: number;
}

export interface Runtime {
	/** Only the roles can change. */
	config: CoreConfig;
	/** Monotonic time of the current step, in milliseconds. */
	now: number;
	readonly clock: EpochClock;
	/** Writes and effects of the current step. */
	out: { persist: Write[]; after: Effect[] };
	/** Set to run the rules in this step, without waiting for the next tick. */
	dirty: boolean;
	/** Without a new event, the rules have nothing to do before this time (timers.ts). */
	wakeAt: number;
	/** The same for anti-entropy and the heartbeat record. */
	syncAt: number;
	/** This node's heartbeat record is out of date and should be published soon. */
	recordChanged: boolean;
	/** Incremented whenever replicated data changes. Invalidates cached digests. */
	digestRevision: number;
	/** Store keys that belong to nothing in the state and still have to be deleted (restore.ts). */
	orphans: string[];
	readonly alarms: SortedMap<string, ActiveAlarm>;
	/** Number of ignored statements, by reason. */
	readonly ignored: SortedMap<string, number>;
	/** Number of decisions, by name. */
	readonly counters: SortedMap<string, number>;
}

export function createRuntime(config: CoreConfig): Runtime {
	return {
		config,
		now: 0,
		clock: createEpochClock(config.epochMs, config.epochMsGuess),
		out: { persist: [], after: [] },
		dirty: true,
		wakeAt: Number.MIN_SAFE_INTEGER,
		syncAt: Number.MIN_SAFE_INTEGER,
		recordChanged: true,
		digestRevision: 0,
		orphans: [],
		alarms: new SortedMap(),
		ignored: new SortedMap(),
		counters: new SortedMap(),
	};
}

/**
 * The log of what has happened besides proofs: incidents that have ended, recoveries, messages that failed on chain,
 * and members that left the roster. Several members report the same event, each with slightly different times.
 *
 * Invariant: an event has one entry, and a report that the entry already covers changes nothing. So members that fetch
 * from each other do not pass an event back and forth for ever.
 *
 * Example: node a reports an incident from 10:00 to 10:05, and node b the same one from 10:01 to 10:06. The log has
 * one entry, from 10:00 to 10:06. If the incident comes back at 11:00, that is a second entry.
 */
import { limits } from '../../../../domain/limits.ts';
import type { Clock } from '../../../../ports/clock.ts';
import type { Store } from '../../../../ports/store.ts';
import { PastEvent } from './past-event.ts';
import type { HistoryFilter } from './row.ts';
import { read, writeOf } from './table.ts';

const PREFIX = 'history/event/';

export interface EventChanges {
	readonly events: readonly PastEvent[];
	readonly cursor: number;
}

export class EventLog {
	/** The incidents that the journal has not added yet. One that is known to be open ends at Infinity. */
	open: readonly PastEvent[] = [];
	readonly #store: Store;
	readonly #clock: Clock;
	/** The events by store key, in the order of their change numbers. */
	readonly #entries = new Map<string, { readonly change: number; readonly event: PastEvent }>();
	/** The keys that the next `save` must write, or delete if they have no entry. */
	readonly #unsaved = new Set<string>();
	/**
	 * The number of the latest change. Other members use it as a cursor. It is not stored, but it never falls behind the
	 * wall clock when it advances, so it keeps growing across restarts.
	 */
	#lastChange = 0;

	constructor(store: Store, clock: Clock) {
		this.#store = store;
		this.#clock = clock;
	}

	async load(): Promise<void> {
		for await (const [key, value] of this.#store.entries(PREFIX)) {
			const event = read(PastEvent, value);
			if (event === undefined) this.#unsaved.add(key);
			else this.#put(key, event);
		}
	}

	/** Adds an event. Overlapping reports of one incident merge into an entry that spans them all. */
	add(incoming: PastEvent): void {
		if (incoming.endWallMs < this.#clock.wallMs() - limits.historyMs) return;
		const same = [...this.#entries].filter(([, { event }]) => isSame(event, incoming));
		const coversIncoming = ({ wallMs, endWallMs }: PastEvent): boolean =>
			incoming.kind !== 'incident' || (wallMs <= incoming.wallMs && endWallMs >= incoming.endWallMs);
		if (same.some(([, { event }]) => coversIncoming(event))) return;
		const all = [incoming, ...same.map(([, { event }]) => event)];
		const sectors = Math.max(...all.map((event) => event.sectors ?? 0));
		const merged: PastEvent = {
			// An event that release 0.16 has stored lacks its deadlines. So the fields that one report lacks come from the others.
			...Object.assign({}, ...all, all.find(({ severity }) => severity === 'critical') ?? incoming),
			wallMs: Math.min(...all.map((event) => event.wallMs)),
			endWallMs: Math.max(...all.map((event) => event.endWallMs)),
			...(sectors > 0 && { sectors }),
		};
		for (const [key] of same) this.#remove(key);
		const key = `${PREFIX}${merged.id}/${merged.wallMs}`;
		this.#put(key, merged);
		this.#unsaved.add(key);
	}

	/** Oldest first. A filter by miner keeps the events that concern no particular one. */
	list({ miner, sinceWallMs = 0, limit = Infinity }: HistoryFilter = {}): PastEvent[] {
		const events = Array.from(this.#entries.values(), ({ event }) => event)
			.filter(({ endWallMs }) => endWallMs >= sinceWallMs)
			.filter(({ miners }) => miner === undefined || miners.length === 0 || miners.includes(miner))
			.sort((a, b) => a.wallMs - b.wallMs);
		return events.slice(Math.max(0, events.length - limit));
	}

	/** The ended events and the open ones. */
	all(): PastEvent[] {
		const ended = this.list().filter((event) => !this.open.some((open) => isSame(open, event)));
		return [...ended, ...this.open];
	}

	get lastChange(): number {
		return this.#lastChange;
	}

	changesAfter(cursor: number): EventChanges {
		const newer = this.#entries.values().filter(({ change }) => change > cursor);
		const page = newer.take(limits.historyEventPage).toArray();
		return { events: page.map(({ event }) => event), cursor: page.at(-1)?.change ?? this.#lastChange };
	}

	/** Drops the oldest events beyond the limits, and stores all changes. */
	async save(): Promise<void> {
		const oldest = this.#clock.wallMs() - limits.historyMs;
		const byTime = [...this.#entries].sort(([, a], [, b]) => b.event.endWallMs - a.event.endWallMs);
		for (const [index, [key, { event }]] of byTime.entries()) {
			if (index >= limits.historyEvents || event.endWallMs < oldest) this.#remove(key);
		}
		const batch = [...this.#unsaved].map((key) => ({ key, entry: this.#entries.get(key) }));
		if (batch.length > 0) await this.#store.write(batch.map(({ key, entry }) => writeOf(key, entry?.event)));
		// An entry that has changed during the write must be written again.
		for (const { key, entry } of batch) if (this.#entries.get(key) === entry) this.#unsaved.delete(key);
	}

	#put(key: string, event: PastEvent): void {
		// The clock counts in microseconds here, so that a burst of changes does not run ahead of it.
		this.#lastChange = Math.max(this.#lastChange + 1, this.#clock.wallMs() * 1000);
		this.#entries.set(key, { change: this.#lastChange, event });
	}

	#remove(key: string): void {
		this.#entries.delete(key);
		this.#unsaved.add(key);
	}
}

/**
 * Whether two reports describe one event. An incident keeps its id when it comes back, so its times must overlap too.
 */
function isSame(a: PastEvent, b: PastEvent): boolean {
	if (a.id !== b.id || a.kind !== b.kind) return false;
	return a.kind !== 'incident' || (a.wallMs <= b.endWallMs && b.wallMs <= a.endWallMs);
}

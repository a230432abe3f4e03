/** What has happened besides proofs: incidents that have ended, recoveries, and members that left the roster. */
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
	readonly #store: Store;
	readonly #clock: Clock;
	/** By store key, in order of change. Change numbers start from the wall clock, so they grow across restarts. */
	readonly #entries = new Map<string, { readonly change: number; readonly event: PastEvent }>();
	readonly #unsaved = new Set<string>();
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

	/** Several members report one event with slightly different times. Their reports become one that spans all. */
	add(incoming: PastEvent): void {
		if (incoming.endWallMs < this.#clock.wallMs() - limits.historyMs) return;
		const same = [...this.#entries].filter(([, { event }]) => isSame(event, incoming));
		const spans = ({ wallMs, endWallMs }: PastEvent): boolean =>
			incoming.kind !== 'incident' || (wallMs <= incoming.wallMs && endWallMs >= incoming.endWallMs);
		if (same.some(([, { event }]) => spans(event))) return;
		const all = [incoming, ...same.map(([, { event }]) => event)];
		const sectors = Math.max(...all.map((event) => event.sectors ?? 0));
		const merged: PastEvent = {
			...(all.find(({ severity }) => severity === 'critical') ?? incoming),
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
		for (const { key, entry } of batch) if (this.#entries.get(key) === entry) this.#unsaved.delete(key);
	}

	#put(key: string, event: PastEvent): void {
		this.#lastChange = Math.max(this.#lastChange + 1, this.#clock.wallMs() * 1000);
		this.#entries.set(key, { change: this.#lastChange, event });
	}

	#remove(key: string): void {
		this.#entries.delete(key);
		this.#unsaved.add(key);
	}
}

/** Only an incident can happen more than once. */
function isSame(a: PastEvent, b: PastEvent): boolean {
	if (a.id !== b.id || a.kind !== b.kind) return false;
	return a.kind !== 'incident' || (a.wallMs <= b.endWallMs && b.wallMs <= a.endWallMs);
}

/**
 * Follows each incident from its start to its end. It reports both to the log and to `/events`, and gives the history
 * the open and the ended ones. The open ones are stored, so that they keep their start and their cause through a restart.
 *
 * Invariant: an entry has the worst that its incident has been, whether or not it was silenced or sent.
 *
 * Example: an incident begins with 3 sectors at 10:00 and grows to 20. The node restarts, and then finds 1 sector. The
 * incident still dates from 10:00, and the history gets it with 20 sectors.
 */
import { z } from 'zod';
import { expected } from '../../../domain/errors.ts';
import { CLOSED_TITLE, TEXTS } from '../../../domain/monitoring/alarm-texts.ts';
import { shownText, wallMs as wallTime } from '../../base/messaging/bounds.ts';
import type { Needs } from '../../base/node-base.ts';
import type { EventHub } from '../../base/runtime/event-hub.ts';
import { historyPauseMs } from '../../base/runtime/pace.ts';
import { stopsSameProofs } from '../alarms/causes.ts';
import type { Start } from '../alarms/describe.ts';
import { isEvent } from '../alarms/faults.ts';
import { sectorsOf } from '../alarms/group.ts';
import { headline, type Incident, incidentSchema } from '../alarms/incident.ts';
import type { EventLog } from '../observations/history/events.ts';
import type { History } from '../observations/history/history.ts';
import { MOST_DEADLINES, NODE_STOPPED, PastEvent } from '../observations/history/past-event.ts';
import { read, writeOf } from '../observations/history/table.ts';

/** It is not under `history/`, because a backup must not have it: the node has run on since then. */
const KEY = 'journal/open';
const Stored = z.object({ wallMs: wallTime, open: z.array(PastEvent), critical: z.array(incidentSchema).catch([]) });

/** An unchanged list is stored this often, so that the next run knows about when this one has ended. */
const SAVE_MS = 30_000;
/** The checks have this long after a start to find an incident of the previous run again. Otherwise it has ended. */
const RESUME_MS = 600_000;
/** After a longer stop, the same alarm may well be another outage. */
const LONGEST_STOP_MS = 3_600_000;

export type JournalPorts = Needs<'log' | 'clock' | 'store'> & { readonly hub: Pick<EventHub, 'emit'> };

export function startJournal(
	node: JournalPorts & Needs<'config' | 'core' | 'roster' | 'tasks' | 'stack'>,
	{ events }: History,
): Journal {
	const { core, tasks } = node;
	const journal = new Journal(node, events);
	const load = async (): Promise<void> => {
		const stop = await journal.load().catch(expected);
		tasks.changed();
		// If the only member is stopped, nobody raises an alarm that could explain the deadlines of that time.
		const isLong = stop !== undefined && !(stop instanceof Error) && stop.endWallMs - stop.wallMs > 3 * SAVE_MS;
		if (!isLong || node.config.chain === undefined) return;
		const name = core.nameOf(core.self);
		const id = `${name}/${stop.wallMs}`;
		events.add({ ...stop, kind: NODE_STOPPED, id, summary: `${name} was not running`, miners: [], nodes: [name] });
	};
	const loaded = tasks.run('journal', load);
	const save = (): Promise<void> => loaded.then(() => journal.save());
	tasks.every('journal/save', () => historyPauseMs(node), save);
	node.stack.defer(save);
	return journal;
}

export class Journal {
	readonly #ports: JournalPorts;
	readonly #events: EventLog;
	/** The incidents of the last update, by id. */
	#open = new Map<string, PastEvent>();
	/** The incidents of the previous run that this one has not found yet, by id. Each ends when it was last seen. */
	#previous = new Map<string, PastEvent>();
	/** The critical incidents in full: those of the last update, and those of the previous run. */
	#critical: readonly Incident[] = [];
	#earlierCritical: readonly Incident[] = [];
	/** When `#previous` was loaded. */
	#loadedWallMs: number | undefined;
	#saved = { key: '', wallMs: 0 };

	constructor(ports: JournalPorts, events: EventLog) {
		this.#ports = ports;
		this.#events = events;
	}

	/** Returns the time in which this node was not running, unless this is its first run. Call it before `save`. */
	async load(): Promise<{ readonly wallMs: number; readonly endWallMs: number } | undefined> {
		const stored = read(Stored, await this.#ports.store.get(KEY));
		this.#loadedWallMs = this.#ports.clock.wallMs();
		this.#previous = new Map(stored?.open.map((entry) => [entry.id, entry]));
		this.#earlierCritical = stored?.critical ?? [];
		return stored && { wallMs: stored.wallMs, endWallMs: this.#loadedWallMs };
	}

	/** The starts that this node's incidents had in the previous run. A miss is dated by its deadline instead. */
	earlierStarts(): Start[] {
		const oldestMs = (this.#loadedWallMs ?? 0) - LONGEST_STOP_MS;
		return [...this.#previous.values()]
			.filter(({ code = '', endWallMs }) => endWallMs >= oldestMs && !isEvent({ code }))
			.map(({ id, wallMs }) => ({ id, sinceWallMs: wallMs }));
	}

	/** The previous run's critical incidents. One that fails `isUnchecked` is forgotten. */
	earlierFaults(isUnchecked: (fault: Incident) => boolean): readonly Incident[] {
		this.#earlierCritical = this.#earlierCritical.filter((one) => this.#previous.has(one.id) && isUnchecked(one));
		return this.#earlierCritical;
	}

	/** A resting node lacks the verdict's incidents, and does not see the others end in time. So it reports nothing. */
	update(incidents: readonly Incident[], isResting = false): void {
		const now = this.#ports.clock.wallMs();
		const before = this.#open;
		this.#critical = incidents.filter(({ severity }) => severity === 'critical');
		this.#open = new Map();
		for (const incident of incidents) {
			const { id } = incident;
			const previous = this.#previous.get(id);
			const isResumed = previous !== undefined && incident.sinceWallMs <= previous.endWallMs;
			if (isResumed) this.#previous.delete(id);
			this.#open.set(id, entryOf(incident, incidents, isResumed ? previous : before.get(id), now));
		}
		if (now - (this.#loadedWallMs ?? now) > RESUME_MS) {
			for (const entry of this.#previous.values()) if (!isResting) this.#events.add(entry);
			this.#previous.clear();
		}
		this.#events.open = this.#entries(Infinity);
		if (isResting) return;
		for (const [id, entry] of this.#open) if (!before.has(id)) this.#report('began', entry);
		for (const [id, entry] of before) {
			if (this.#open.has(id)) continue;
			this.#report('ended', entry);
			this.#events.add({ ...entry, endWallMs: now });
		}
	}

	/** Calls must not overlap. After an error of the store, which has its own alarm, the next call tries again. */
	async save(): Promise<void> {
		const { clock, store } = this.#ports;
		const wallMs = clock.wallMs();
		const open = this.#entries(wallMs);
		const critical = [...this.#earlierCritical, ...this.#critical];
		const key = open
			.map(({ id, cause, causeText, summary, isClosed }) => [id, cause, causeText, summary, isClosed])
			.join();
		if (key === this.#saved.key && Math.abs(wallMs - this.#saved.wallMs) < SAVE_MS) return;
		// An incident that has ended must be in the stored history before it leaves the stored list.
		const write = (): Promise<void> => store.write([writeOf(KEY, { wallMs, open, critical })]);
		const error = await this.#events.save().then(write).catch(expected);
		if (error === undefined) this.#saved = { key, wallMs };
	}

	/** The previous run's entries, and then the open ones with this end. */
	#entries(endWallMs: number): PastEvent[] {
		return [...this.#previous.values(), ...this.#open.values().map((entry) => ({ ...entry, endWallMs }))];
	}

	#report(what: 'began' | 'ended', entry: PastEvent): void {
		const { id, code = '', severity = '', summary, miners, nodes, wallMs, sectors, cause } = entry;
		this.#ports.log.info({ incident: code, summary }, `an incident ${what}: ${summary}`);
		this.#ports.hub.emit(`incident-${what}`, {
			id,
			code,
			severity,
			summary,
			miners: miners.join(),
			nodes: nodes.join(),
			sinceWallMs: wallMs,
			...(sectors && { sectors }),
			...(cause && { cause }),
		});
	}
}

function entryOf(incident: Incident, all: readonly Incident[], earlier: PastEvent | undefined, now: number): PastEvent {
	const { id, code, nodes, miners = [], deadline, causedBy } = incident;
	// After the close, no fault can be a cause any more. The warning keeps its title too, because the miss has an entry.
	const isClosed = [CLOSED_TITLE, TEXTS['deadline-missed'].title].includes(incident.summary);
	const atClose = isClosed ? earlier : undefined;
	const title = isClosed && !isEvent(incident) ? CLOSED_TITLE : incident.summary;
	const root = atClose ? undefined : all.find((one) => one.id === causedBy);
	const cause = root?.code ?? earlier?.cause;
	const causeText = root ? causeTextOf(incident, root, all) : earlier?.causeText;
	// After a restart, the alarm of a closed deadline knows less than its entry.
	const detail = (atClose?.isClosed && atClose.detail) || incident.detail;
	const sectors = Math.max(sectorsOf([incident]), earlier?.sectors ?? 0);
	const otherDeadlines = earlier?.deadlines?.filter((one) => one !== deadline) ?? [];
	const deadlines = deadline === undefined ? undefined : [...otherDeadlines, deadline].slice(-MOST_DEADLINES);
	return {
		kind: 'incident',
		id,
		code,
		severity: earlier?.severity === 'critical' ? 'critical' : incident.severity,
		summary: atClose?.summary ?? headline({ ...incident, summary: title }),
		miners,
		nodes,
		wallMs: Math.min(Math.round(incident.sinceWallMs), now),
		endWallMs: now,
		...(sectors > 0 && { sectors }),
		...(cause && { cause }),
		...(isClosed && { isClosed }),
		...(deadlines && { deadlines, detail, ...(causeText && { causeText }) }),
	};
}

/** If both provers are down, each is a cause. The details of a fault are added only if they are about this deadline. */
function causeTextOf(effect: Incident, root: Incident, all: readonly Incident[]): string {
	const sentences = all
		.filter((one) => one === root || (one.code === root.code && stopsSameProofs(effect, one)))
		.map((one) => (one.deadline === effect.deadline ? `${headline(one)}. ${one.detail}` : `${headline(one)}.`));
	return shownText.parse(sentences.join(' '));
}

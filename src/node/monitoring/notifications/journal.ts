/**
 * Reports the start and the end of each incident to the log and to `/events`, from which the history takes it.
 *
 * Invariant: the end reports the worst that the incident has been, whether or not it was silenced or sent.
 *
 * Example: an incident begins with 3 sectors, grows to 20, and shrinks to 1 before it ends. `incident-began` has 3
 * sectors, and `incident-ended` has 20.
 */
import type { Needs } from '../../base/node-base.ts';
import type { EventHub } from '../../base/runtime/event-hub.ts';
import { sectorsOf } from '../alarms/group.ts';
import { headline, type Incident } from '../alarms/incident.ts';

export type JournalPorts = Needs<'log'> & { readonly hub: Pick<EventHub, 'emit'> };

interface Entry {
	readonly incident: Incident;
	/** True if the incident has ever been critical. */
	readonly isCritical: boolean;
	/** The most sectors that it has affected at once. */
	readonly sectors: number;
	/** The code of its last known cause. */
	readonly cause: string | undefined;
}

export class Journal {
	readonly #ports: JournalPorts;
	/** The incidents of the last update, by id. */
	#open = new Map<string, Entry>();

	constructor(ports: JournalPorts) {
		this.#ports = ports;
	}

	update(incidents: readonly Incident[]): void {
		const before = this.#open;
		const entryOf = (incident: Incident): Entry => {
			const previous = before.get(incident.id);
			const cause = incidents.find(({ id, code }) => id === incident.causedBy && code !== incident.code);
			return {
				incident,
				isCritical: incident.severity === 'critical' || previous?.isCritical === true,
				sectors: Math.max(sectorsOf([incident]), previous?.sectors ?? 0),
				cause: cause?.code ?? previous?.cause,
			};
		};
		this.#open = new Map(incidents.map((incident) => [incident.id, entryOf(incident)]));
		for (const [id, entry] of this.#open) if (!before.has(id)) this.#report('began', entry);
		for (const [id, entry] of before) if (!this.#open.has(id)) this.#report('ended', entry);
	}

	#report(what: 'began' | 'ended', { incident, isCritical, sectors, cause }: Entry): void {
		const { id, code, miners = [], nodes, sinceWallMs } = incident;
		const summary = headline(incident);
		this.#ports.log.info({ incident: code, summary }, `an incident ${what}: ${summary}`);
		this.#ports.hub.emit(`incident-${what}`, {
			id,
			code,
			severity: isCritical ? 'critical' : 'warning',
			summary,
			miners: miners.join(),
			nodes: nodes.join(),
			sinceWallMs,
			...(sectors > 0 && { sectors }),
			...(cause !== undefined && { cause }),
		});
	}
}

/** Shares this node's alarms with every member, and merges theirs into one list of incidents. */
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { minerAddress } from '../../../codec/chain/address.ts';
import { ALARMS, type Alarm, rowOf } from '../../../domain/alarms.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Roster, RosterPeer } from '../../../domain/roster.ts';
import type { Clock } from '../../../ports/clock.ts';
import { fitStatement } from '../../base/messaging/bounds.ts';
import type { SharedValues, ValueType } from '../../base/messaging/shared-values.ts';
import { PROFILE } from '../observations/members/profile.ts';
import type { SetupOf } from '../observations/members/setup.ts';
import { Absence, isolated, type Liveness, memberDown } from './absence.ts';
import type { Delays } from './delays.ts';
import { incidentsOf, keepStarts } from './describe.ts';
import { brokenBy, endingOf, membersAtFault } from './faults.ts';
import { fairShare, type Incident, incidentSchema, mergeIncidents } from './incident.ts';
import { Recurrence } from './recurrence.ts';

/** Minimum interval between two statements that differ only in an alarm's figures. */
const INCIDENT_UPDATE_MS = 30_000;

const reportSchema = z.object({
	/** The node started recently, so its checks may not have raised every alarm again. */
	starting: z.boolean(),
	/** The node has a receiver in `[alerts]`. */
	notifies: z.boolean(),
	incidents: z.array(incidentSchema),
	/** The members that the node misses. Shared only if `downMs` is shorter than the gap between relayed heartbeats. */
	absent: z.array(z.string()).optional(),
});

const REPORT: ValueType<z.infer<typeof reportSchema>> = {
	name: 'alarms',
	schema: reportSchema,
	epochs: limits.incidentEpochs,
	renew: true,
};

export interface MeshAlarmsOptions {
	readonly self: NodeId;
	readonly clock: Clock;
	readonly values: Pick<SharedValues, 'publish' | 'list'>;
}

export interface MeshStatus {
	/** The addresses of the roster's miners. */
	readonly miners: readonly string[];
	readonly incidents: readonly Incident[];
	/** The `member-down` incidents that follow unless the absent members return. */
	readonly impending: readonly Incident[];
	readonly delays: Delays;
	/** False until this node has caught up after a start or a pause. It lacks the others' receipts and acks until then. */
	readonly synced: boolean;
	/** The members that send no notifications, because they are down or cannot write their store. */
	readonly idle: ReadonlySet<NodeId>;
	/** This node has lost every other member. In a mesh of two, that shows only as `member-down`. */
	readonly isAlone: boolean;
	/** The names of the members that started recently. */
	readonly starting: ReadonlySet<string>;
	/** This node or another has just come back, so the consequences of its absence may still be listed. */
	readonly isSettling: boolean;
	/** True if there is evidence that an incident which is no longer reported has ended. */
	readonly hasEnded: (incident: Incident) => boolean;
	/** The names of the running members that have a receiver. */
	readonly notifiers: readonly string[];
}

export interface Observation {
	readonly alarms: readonly Alarm[];
	readonly peers: readonly Liveness[];
	readonly roster: Roster;
	/** This node has a receiver. */
	readonly notifies: boolean;
	readonly synced: boolean;
	readonly delays: Delays;
	/** The node takes in no heartbeats meanwhile, so it cannot tell who is absent. */
	readonly isStoreStalled?: boolean;
	/** The incidents that members told this node directly, because they cannot publish. */
	readonly relayed?: readonly Incident[];
	/** True for another member's incident that this node knows to be a past event. */
	readonly isPast?: (incident: Incident) => boolean;
	/** False while a check that could raise the incident again has no result. */
	readonly isRetested?: (incident: Incident, open: readonly Incident[]) => boolean;
	readonly setupOf?: SetupOf;
	/** How far each member's clock is ahead, if it was measured. */
	readonly clockOffsetsMs?: ReadonlyMap<NodeId, number>;
}

/** False if the incident's members are absent, have only just started, or no longer see the chain. */
function isObserved(
	incident: Incident,
	open: readonly Incident[],
	absent: ReadonlySet<string>,
	starting: ReadonlySet<string>,
): boolean {
	const { code, subject, component, nodes } = incident;
	if (code === 'member-down') return !absent.has(subject);
	const isBlind = (name: string): boolean =>
		open.some((one) => brokenBy(one) === 'full-node' && one.nodes.includes(name));
	if ((component === 'head' || endingOf(incident) === 'loss') && nodes.every(isBlind)) return false;
	// Sectors can be restored elsewhere while their old holder stays dead.
	const needed = rowOf(incident)?.isUnshared ? [] : membersAtFault(incident);
	return !needed.some((name) => absent.has(name)) && !nodes.some((name) => starting.has(name));
}

export class MeshAlarms {
	readonly #options: MeshAlarmsOptions;
	readonly #startedMs: number;
	readonly #absence = new Absence();
	readonly #recurrence = new Recurrence();
	#own: readonly Incident[] = [];
	#impending: readonly Incident[] = [];
	/** All that the texts of `#own` and `#impending` depend on. */
	#described: readonly unknown[] = [];
	#published = { key: '', atMs: 0 };

	constructor(options: MeshAlarmsOptions) {
		this.#options = options;
		this.#startedMs = options.clock.now();
	}

	update(observation: Observation): MeshStatus {
		const { peers, roster, delays, notifies, isStoreStalled, relayed = [], isPast, isRetested } = observation;
		const { self, clock, values } = this.#options;
		const members = new Map<string, RosterPeer>(roster.peers.map((peer) => [peer.id, peer]));
		const nameOf = (id: string): string => members.get(id)?.name ?? id;
		const describe = (alarms: readonly Alarm[]): Incident[] =>
			incidentsOf(alarms, nameOf(self), nameOf, clock.wallMs(), observation.setupOf);
		const shared = values.list(REPORT).filter(({ author }) => author !== self);
		const views = shared.map(({ author, value }) => ({ author, absent: value.absent }));
		const away = this.#absence.update(isStoreStalled ? [] : peers, clock.now(), delays.downMs, views);
		const { absences, down, impending } = away;
		const outages = (ids: Iterable<NodeId>): Alarm[] =>
			[...ids].flatMap((id) => members.get(id) ?? []).map((peer) => memberDown(peer, self, roster, away));
		const observed = observation.alarms.filter(({ code }) => ALARMS[code].source !== 'verdict');
		const cutOff = isolated(self, away, roster, delays.downMs);
		const inputs = [observed, cutOff.length, roster, [...absences.keys()], [...down], impending, values.list(PROFILE)];
		if (!isDeepStrictEqual(inputs, this.#described)) {
			this.#impending = describe(outages(impending));
			this.#own = mergeIncidents(keepStarts(describe([...observed, ...cutOff, ...outages(down)]), this.#own));
			this.#described = inputs;
		}
		// The clock may have been set back.
		this.#own = this.#own.map((one) =>
			one.sinceWallMs > clock.wallMs() ? { ...one, sinceWallMs: clock.wallMs() } : one,
		);
		const uptimeMs = clock.now() - this.#startedMs;
		const missed = [...absences].flatMap(([id, ms]) => (ms >= delays.downMs / 2 ? id : []));
		const absent = delays.downMs < limits.memberDownMs && { absent: missed };
		const report = { starting: uptimeMs <= delays.startMs, notifies, incidents: [...this.#own], ...absent };
		this.#publish(report);

		const up = roster.peers.filter(({ id }) => !down.has(id));
		// A node's death does not fix its alarms. They stay, unless a member with the same roles can judge them.
		const isReplaced = (author: NodeId): boolean =>
			down.has(author) && up.some(({ roles }) => members.get(author)?.roles.every((role) => roles.includes(role)));
		const reported = shared
			.flatMap(({ author, value }) =>
				value.incidents
					.filter(({ scope }) => scope === 'node' || !isReplaced(author))
					.map((incident) => onOwnClock(incident, observation.clockOffsetsMs?.get(author))),
			)
			.filter((incident) => !isPast?.(incident));
		const reports = [{ author: self, value: report }, ...shared];
		const namesWith = (flag: 'starting' | 'notifies'): string[] =>
			reports.filter(({ author, value }) => value[flag] && !down.has(author)).map(({ author }) => nameOf(author));
		const stalled = roster.peers.filter(({ name }) => relayed.some(({ subject }) => subject === name));
		const open = mergeIncidents(escalateChainLoss([...this.#own, ...reported, ...relayed], up));
		const starting = new Set(namesWith('starting'));
		const silent = new Set(peers.flatMap(({ id, isUp }) => (isUp ? [] : nameOf(id))));
		const hasEnded = (incident: Incident): boolean =>
			isObserved(incident, open, silent, starting) && (isRetested?.(incident, open) ?? true);
		const incidents = this.#recurrence.update(open, clock.now(), delays, hasEnded);
		return {
			miners: roster.miners.map(({ miner }) => minerAddress(miner)),
			incidents,
			impending: this.#impending.filter(({ id }) => !incidents.some((one) => one.id === id)),
			delays,
			synced: observation.synced,
			idle: down.union(new Set(stalled.map(({ id }) => id))),
			isAlone: cutOff.length > 0 || (down.size > 0 && up.length === 1),
			starting,
			isSettling: Math.min(uptimeMs, clock.now() - this.#absence.returnedMs) <= delays.startMs,
			hasEnded: (incident) => !this.#recurrence.hasReturned(incident.id) && hasEnded(incident),
			notifiers: namesWith('notifies').sort(),
		};
	}

	#publish(report: z.infer<typeof reportSchema>): void {
		const { clock, values } = this.#options;
		const incidents = fairShare(
			report.incidents.filter(({ code }) => !rowOf({ code })?.isUnshared),
			fitStatement,
		);
		const key = [report.starting, report.absent, ...incidents.map(({ id, severity }) => id + severity)].join();
		if (key === this.#published.key && clock.now() - this.#published.atMs < INCIDENT_UPDATE_MS) return;
		this.#published = { key, atMs: clock.now() };
		values.publish(REPORT, 'all', { ...report, incidents });
	}
}

/** Start times tell causes from effects, so a wrong clock must not shift them. */
function onOwnClock(incident: Incident, offsetMs = 0): Incident {
	if (Math.abs(offsetMs) <= limits.clockToleranceMs) return incident;
	return { ...incident, sinceWallMs: Math.max(0, incident.sinceWallMs - offsetMs) };
}

/** A lost full node is critical once no running submitter has one. */
function escalateChainLoss(incidents: readonly Incident[], up: readonly RosterPeer[]): readonly Incident[] {
	const lost = incidents.filter(({ code }) => code === 'chain-lost').flatMap(({ nodes }) => nodes);
	if (up.some(({ name, roles }) => roles.includes('submitter') && !lost.includes(name))) return incidents;
	return incidents.map((incident) =>
		incident.code === 'chain-lost' ? { ...incident, severity: 'critical' } : incident,
	);
}

/**
 * Shares this node's alarms with every member, and merges theirs into one list of incidents.
 *
 * Invariant: an incident that leaves the list has not necessarily ended, because its reporter may have restarted or
 * lost its full node. `hasEnded` is true only with evidence of the repair.
 *
 * Example: the member "disks" reports a lost path.
 *
 *     it dies             the incident stays listed, from its last report
 *     it starts again     its first report is empty and says `starting`, so `hasEnded` is false
 *     45 s later          its checks have run and raised nothing, so `hasEnded` is true
 */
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
import { type Incident, incidentSchema, mergeIncidents, truncateFairly } from './incident.ts';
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

/** The result of the alarms stage. */
export interface MeshStatus {
	/** The addresses of the roster's miners. */
	readonly miners: readonly string[];
	readonly incidents: readonly Incident[];
	/** The `member-down` incidents that follow unless the absent members return. */
	readonly impending: readonly Incident[];
	readonly delays: Delays;
	/**
	 * False until this node has caught up after a start or a pause. It lacks the others' receipts and acks until then.
	 */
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

/** The input of the alarms stage: what this node knows by itself (observe.ts). */
export interface Observation {
	readonly alarms: readonly Alarm[];
	readonly peers: readonly Liveness[];
	readonly roster: Roster;
	/** This node has a receiver. */
	readonly notifies: boolean;
	readonly synced: boolean;
	readonly delays: Delays;
	/** A node whose store has stalled processes no heartbeats, so it cannot tell who is absent. */
	readonly isStoreStalled?: boolean;
	/** The incidents that members have sent directly, because they cannot publish (relay.ts). */
	readonly relayed?: readonly Incident[];
	/** True for another member's incident that this node knows to be a past event. */
	readonly isPast?: (incident: Incident) => boolean;
	/** False while a check that could raise the incident again has no result. */
	readonly isRetested?: (incident: Incident, open: readonly Incident[]) => boolean;
	readonly setupOf?: SetupOf;
	/** How far each member's clock is ahead, if it was measured. */
	readonly clockOffsetsMs?: ReadonlyMap<NodeId, number>;
}

/**
 * True if the incident would be reported if it were still there. That is not so while its members are absent, have only
 * just started, or lack the full node through which they saw it.
 */
function wouldBeReported(
	incident: Incident,
	open: readonly Incident[],
	absent: ReadonlySet<string>,
	starting: ReadonlySet<string>,
): boolean {
	const { code, subject, component, nodes } = incident;
	if (code === 'member-down') return !absent.has(subject);
	const lacksFullNode = (name: string): boolean =>
		open.some((one) => brokenBy(one) === 'full-node' && one.nodes.includes(name));
	const needsChain = component === 'head' || endingOf(incident) === 'loss';
	if (needsChain && nodes.every(lacksFullNode)) return false;
	// Each node works out an unshared alarm by itself, without the member at fault. For example, sectors can be restored
	// elsewhere while their old storage node stays dead.
	const needed = rowOf(incident)?.isUnshared ? [] : membersAtFault(incident);
	if (needed.some((name) => absent.has(name))) return false;
	return !nodes.some((name) => starting.has(name));
}

export class MeshAlarms {
	readonly #options: MeshAlarmsOptions;
	readonly #startedMs: number;
	readonly #absence = new Absence();
	readonly #recurrence = new Recurrence();
	/** The incidents that this node reports. Each keeps its start for as long as it stays in this list. */
	#own: readonly Incident[] = [];
	/** See `MeshStatus.impending`. */
	#impending: readonly Incident[] = [];
	/** The inputs from which those two were built. Their texts are written again only when an input changes. */
	#described: readonly unknown[] = [];
	/** When the last report was published. A change of its `key` is published at once, and any other change later. */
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

		// Describe what this node sees.
		const shared = values.list(REPORT).filter(({ author }) => author !== self);
		const views = shared.map(({ author, value }) => ({ author, absent: value.absent }));
		const away = this.#absence.update(isStoreStalled ? [] : peers, clock.now(), delays.downMs, views);
		const { absences, down, impending } = away;
		const outages = (ids: Iterable<NodeId>): Alarm[] =>
			[...ids].flatMap((id) => members.get(id) ?? []).map((peer) => memberDown(peer, self, roster, away));
		// The verdict stage adds its own alarms. They must not come back to it as input.
		const observed = observation.alarms.filter(({ code }) => ALARMS[code].source !== 'verdict');
		const cutOff = isolated(self, away, roster, delays.downMs);
		const inputs = [observed, cutOff.length, roster, [...absences.keys()], [...down], impending, values.list(PROFILE)];
		if (!isDeepStrictEqual(inputs, this.#described)) {
			this.#impending = describe(outages(impending));
			this.#own = mergeIncidents(keepStarts(describe([...observed, ...cutOff, ...outages(down)]), this.#own));
			this.#described = inputs;
		}
		// If the clock was set back, a start would lie in the future.
		this.#own = this.#own.map((one) =>
			one.sinceWallMs > clock.wallMs() ? { ...one, sinceWallMs: clock.wallMs() } : one,
		);

		// Publish it.
		const uptimeMs = clock.now() - this.#startedMs;
		const missed = [...absences].flatMap(([id, ms]) => (ms >= delays.downMs / 2 ? id : []));
		const absent = delays.downMs < limits.memberDownMs && { absent: missed };
		const report = { starting: uptimeMs <= delays.startMs, notifies, incidents: [...this.#own], ...absent };
		this.#publish(report);

		// Merge it with the reports of the other members.
		const up = roster.peers.filter(({ id }) => !down.has(id));
		// A member's death does not repair what it has reported, so its last report still counts. Its alarms about the mesh
		// are dropped only if a running member has the same roles, and so would raise them too.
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
			wouldBeReported(incident, open, silent, starting) && (isRetested?.(incident, open) ?? true);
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

	/** Takes the incidents of a finished pass, because only those show the consequences that a mute covers. */
	excuseMuted(incidents: readonly Incident[]): void {
		this.#recurrence.excuse(incidents.filter(({ silenced }) => silenced?.kind === 'mute'));
	}

	#publish(report: z.infer<typeof reportSchema>): void {
		const { clock, values } = this.#options;
		const incidents = truncateFairly(
			report.incidents.filter(({ code }) => !rowOf({ code })?.isUnshared),
			fitStatement,
		);
		const key = [report.starting, report.absent, ...incidents.map(({ id, severity }) => id + severity)].join();
		if (key === this.#published.key && clock.now() - this.#published.atMs < INCIDENT_UPDATE_MS) return;
		this.#published = { key, atMs: clock.now() };
		values.publish(REPORT, 'all', { ...report, incidents });
	}
}

/**
 * Converts an incident's start to this node's clock. Start times tell causes from effects, so they must be comparable.
 */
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

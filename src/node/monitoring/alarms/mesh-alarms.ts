/**
 * The entry to this folder. At each pass, a node turns its alarms into incidents, publishes them as its report, and
 * merges that with the other members' reports. So every member has the whole list, and any of them can notify.
 *
 *     fault       something that is broken, such as a disk. What Filecoin calls faults are "faulty sectors" here.
 *     alarm       what one check on one node has found: a code, a subject and facts
 *     incident    one problem with its texts, however many nodes and partitions raise an alarm for it
 *     report      the incidents that one member publishes. That member is their reporter.
 *     open        an incident is open while it is in the merged list
 *     group       an incident that is a cause, with the incidents that are its consequences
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
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { ALARMS, type Alarm, rowOf } from '../../../domain/monitoring/alarms.ts';
import type { Roster, RosterPeer } from '../../../domain/roster.ts';
import type { Clock } from '../../../ports/clock.ts';
import { fitStatement } from '../../base/messaging/bounds.ts';
import { pagesOf } from '../../base/messaging/pages.ts';
import { renewedValue, type SharedValue, type SharedValues } from '../../base/messaging/shared-values.ts';
import { PROFILE } from '../observations/members/profile.ts';
import type { SetupOf } from '../observations/members/setup.ts';
import { Absence, type Absent, isolated, type Liveness, memberDown } from './absence.ts';
import type { Delays } from './delays.ts';
import { incidentsOf, keepStarts, type Start } from './describe.ts';
import { brokenBy, endingOf, membersAtFault } from './faults.ts';
import { type Incident, incidentSchema, mergeIncidents, truncateFairly } from './incident.ts';
import { Recurrence } from './recurrence.ts';

/** Minimum interval between two reports that differ only in an alarm's figures. */
const INCIDENT_UPDATE_MS = 30_000;
/** A page holds about 50 incidents, and a fault of the miner software raises one for each miner. */
const REPORT_PAGES = 4;

const reportSchema = z.object({
	/** The node started recently, so its checks may not have raised every alarm again. */
	starting: z.boolean(),
	/** The node has a receiver in `[alerts]`. */
	notifies: z.boolean(),
	incidents: z.array(incidentSchema),
	/**
	 * The members that the node misses. Shared only if `downMs` is shorter than the gap between relayed heartbeats. About
	 * 1,100 fit, and any further one is down only after the default delay.
	 */
	absent: z.array(z.string()).optional(),
});
type Report = z.infer<typeof reportSchema>;

const REPORT = renewedValue('alarms', limits.incidentEpochs, reportSchema);

export interface MeshAlarmsOptions {
	readonly self: NodeId;
	readonly clock: Clock;
	readonly values: Pick<SharedValues, 'publishPages' | 'list'>;
	/** The starts of the incidents that were open when this node last stopped. */
	readonly earlierStarts?: () => readonly Start[];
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

export class MeshAlarms {
	readonly #options: MeshAlarmsOptions;
	readonly #startedAtMs: number;
	readonly #absence = new Absence();
	readonly #recurrence = new Recurrence();
	/** The incidents that this node reports. Each keeps its start for as long as it stays in this list. */
	#own: readonly Incident[] = [];
	/** See `MeshStatus.impending`. */
	#impending: readonly Incident[] = [];
	/** The inputs from which those two were built. Their texts are written again only when an input changes. */
	#lastInputs: readonly unknown[] = [];
	/** When the last report was published. A change of its `key` is published at once, and any other change later. */
	#published = { key: '', atMs: 0 };

	constructor(options: MeshAlarmsOptions) {
		this.#options = options;
		this.#startedAtMs = options.clock.now();
	}

	update(observation: Observation): MeshStatus {
		const { peers, roster, delays, notifies, isStoreStalled, relayed = [], isRetested } = observation;
		const { self, clock, values } = this.#options;
		const names = new Map<string, string>(roster.peers.map(({ id, name }) => [id, name]));
		const nameOf = (id: string): string => names.get(id) ?? id;
		const othersReports = values.list(REPORT).filter(({ author }) => author !== self);

		// 1. Find the absent members, and describe all that this node sees.
		const absent = this.#absence.update(isStoreStalled ? [] : peers, clock.now(), delays.downMs, othersReports);
		const isolationAlarms = isolated(self, absent, roster, delays.downMs, (id) => this.#isDrained(id));
		this.#describeOwn(observation, absent, isolationAlarms, nameOf);

		// 2. Publish it.
		const uptimeMs = clock.now() - this.#startedAtMs;
		const ownReport: Report = { starting: uptimeMs <= delays.startMs, notifies, incidents: [...this.#own] };
		if (delays.downMs < limits.memberDownMs) ownReport.absent = fitStatement(absent.missed);
		this.#publish(ownReport);

		// 3. Merge it with the reports of the other members.
		const { down } = absent;
		const running = roster.peers.filter(({ id }) => !down.has(id));
		const received = othersReports.flatMap((report) => currentIncidentsIn(report, down, observation));
		const open = mergeIncidents(escalateChainLoss([...this.#own, ...received, ...relayed], running));

		// 4. Work out which incidents have really ended, and keep those listed that come and go.
		const reports = [{ author: self, value: ownReport }, ...othersReports].filter(({ author }) => !down.has(author));
		const starting = new Set(reports.filter(({ value }) => value.starting).map(({ author }) => nameOf(author)));
		const absentNames = new Set(peers.filter(({ isUp }) => !isUp).map(({ id }) => nameOf(id)));
		const isRepaired = (incident: Incident): boolean =>
			wouldBeReported(incident, open, absentNames, starting) &&
			!this.#isStillSilent(incident, peers, nameOf) &&
			(isRetested?.(incident, open) ?? true);
		const incidents = this.#recurrence.update(open, clock.now(), delays, isRepaired);

		const notifiers = reports.filter(({ value }) => value.notifies).map(({ author }) => nameOf(author));
		// A member relays an incident about itself when it cannot write its store, and so cannot publish.
		const stalled = roster.peers.filter(({ name }) => relayed.some(({ subject }) => subject === name));
		return {
			miners: roster.miners.map(({ miner }) => minerAddress(miner)),
			incidents,
			impending: this.#impending.filter(({ id }) => !incidents.some((one) => one.id === id)),
			delays,
			synced: observation.synced,
			idle: down.union(new Set(stalled.map(({ id }) => id))),
			isAlone: isolationAlarms.length > 0 || (down.size > 0 && running.length === 1),
			starting,
			isSettling: ownReport.starting || clock.now() - this.#absence.returnedMs <= delays.startMs,
			hasEnded: (incident) => !this.#recurrence.hasReturned(incident.id) && isRepaired(incident),
			notifiers: notifiers.sort(),
		};
	}

	/**
	 * An operator who mutes a member and restarts it three times must not be told that it keeps failing. So a muted outage
	 * does not count as a return. Pass the incidents of a finished pass, in which a mute also marks the consequences.
	 */
	excuseMuted(incidents: readonly Incident[]): void {
		this.#recurrence.excuse(incidents.filter(({ silenced }) => silenced?.kind === 'mute'));
	}

	/** Gives this node's incidents the starts that another member, or an earlier run, has seen. */
	backdate(starts: readonly Start[]): void {
		this.#own = keepStarts(this.#own, starts);
	}

	#isDrained(id: NodeId): boolean {
		return this.#options.values.list(PROFILE).some(({ author, value }) => author === id && value.draining);
	}

	/**
	 * After this node's start, a member that died just before counts as up until its last heartbeat expires. So only a
	 * newer heartbeat ends that outage.
	 */
	#isStillSilent(incident: Incident, peers: readonly Liveness[], nameOf: (id: string) => string): boolean {
		const { clock } = this.#options;
		const ageMs = clock.wallMs() - incident.sinceWallMs;
		if (incident.code !== 'member-down' || ageMs <= clock.now() - this.#startedAtMs) return false;
		return peers.some(({ id, silentMs }) => nameOf(id) === incident.subject && (silentMs ?? Infinity) >= ageMs);
	}

	/** Brings `#own` and `#impending` up to date. */
	#describeOwn(observation: Observation, absent: Absent, isolation: Alarm[], nameOf: (id: string) => string): void {
		const { self, clock, values } = this.#options;
		const { roster, setupOf } = observation;
		const { absences, down, impending } = absent;
		const wallMs = clock.wallMs();
		const describe = (alarms: Alarm[]): Incident[] => incidentsOf(alarms, nameOf(self), nameOf, wallMs, setupOf);
		const downAlarm = (id: NodeId): Alarm[] => memberDown(id, self, roster, absent, this.#isDrained(id));
		// The verdict stage adds its own alarms. They must not come back to it as input.
		const raised = observation.alarms.filter(({ code }) => ALARMS[code].source !== 'verdict');
		// The durations of the absences are left out, because they change at every pass.
		const inputs = [raised, isolation.length, roster, [...absences.keys()], [...down], impending, values.list(PROFILE)];
		if (!isDeepStrictEqual(inputs, this.#lastInputs)) {
			const downAlarms = [...down].flatMap(downAlarm);
			const incidents = describe([...raised, ...isolation, ...downAlarms]);
			this.#own = mergeIncidents(keepStarts(incidents, this.#own));
			this.#impending = describe(impending.flatMap(downAlarm));
			this.#lastInputs = inputs;
		}
		this.backdate(this.#options.earlierStarts?.() ?? []);
		// If the clock was set back, a start would lie in the future.
		this.#own = this.#own.map((one) => (one.sinceWallMs > wallMs ? { ...one, sinceWallMs: wallMs } : one));
	}

	/** A start, an end, or a new severity or title is published at once. A new count waits for up to 30 s. */
	#publish(report: Report): void {
		const { clock, values } = this.#options;
		const shared = report.incidents.filter((incident) => !rowOf(incident)?.isUnshared);
		const incidents = truncateFairly(shared, (all) => pagesOf(all, report.absent).slice(0, REPORT_PAGES).flat());
		const key = [report.starting, report.absent, ...incidents.map((one) => one.id + one.severity + one.summary)].join();
		if (key === this.#published.key && clock.now() - this.#published.atMs < INCIDENT_UPDATE_MS) return;
		this.#published = { key, atMs: clock.now() };
		// Every release reads each page as a report of its own, so only the first may count its author as a notifier.
		// One list of absent members is enough too, because a report without it counts as agreeing.
		const further = { starting: report.starting, notifies: false };
		const pages = pagesOf(incidents, report.absent).map((page, i) => ({
			...(i === 0 ? report : further),
			incidents: page,
		}));
		values.publishPages(REPORT, 'all', pages);
	}
}

/**
 * The incidents of another member's report that still count. A member's death repairs nothing, so its last report
 * stays valid. But if a running member has all its roles, that one sees the same problems of the mesh, and sees them
 * end. Only the dead member's own problems, such as a lost path, are then kept.
 */
function currentIncidentsIn(report: SharedValue<Report>, down: Absent['down'], observation: Observation): Incident[] {
	const { roster, clockOffsetsMs, isPast } = observation;
	const deadAuthor = down.has(report.author) && roster.peers.find(({ id }) => id === report.author);
	const isReplaced = deadAuthor && roster.peers.some((peer) => !down.has(peer.id) && hasRolesOf(peer, deadAuthor));
	return report.value.incidents
		.filter(({ scope }) => scope === 'node' || !isReplaced)
		.map((incident) => onOwnClock(incident, clockOffsetsMs?.get(report.author)))
		.filter((incident) => !isPast?.(incident));
}

function hasRolesOf(peer: RosterPeer, other: RosterPeer): boolean {
	return other.roles.every((role) => peer.roles.includes(role));
}

/**
 * Converts an incident's start to this node's clock. Start times tell causes from effects, so they must be comparable.
 */
function onOwnClock(incident: Incident, offsetMs = 0): Incident {
	if (Math.abs(offsetMs) <= limits.clockToleranceMs) return incident;
	return { ...incident, sinceWallMs: Math.max(0, incident.sinceWallMs - offsetMs) };
}

/** A lost full node is critical once no running submitter has one. */
function escalateChainLoss(incidents: readonly Incident[], running: readonly RosterPeer[]): readonly Incident[] {
	const withoutFullNode = incidents.filter(({ code }) => code === 'chain-lost').flatMap(({ nodes }) => nodes);
	const canSubmit = running.some(({ name, roles }) => roles.includes('submitter') && !withoutFullNode.includes(name));
	if (canSubmit) return incidents;
	return incidents.map((one) => (one.code === 'chain-lost' ? { ...one, severity: 'critical' } : one));
}

/**
 * An incident has left the list. That shows a repair only if somebody would still report it otherwise. `absent` and
 * `starting` hold names of members.
 */
function wouldBeReported(
	incident: Incident,
	open: readonly Incident[],
	absent: ReadonlySet<string>,
	starting: ReadonlySet<string>,
): boolean {
	const { code, subject, component, nodes: reporters } = incident;
	if (code === 'member-down') return !absent.has(subject);
	// For example, a node that loses its full node drops `deadline-at-risk`, although the proof is still missing.
	const lacksFullNode = (name: string): boolean =>
		open.some((one) => brokenBy(one) === 'full-node' && one.nodes.includes(name));
	const needsChain = component === 'head' || endingOf(incident) === 'loss';
	if (needsChain && reporters.every(lacksFullNode)) return false;
	// A member cannot be checked while it is absent. An unshared alarm needs no such check, because each node works it
	// out by itself. For example, sectors can be restored elsewhere while their old storage node stays dead.
	const isMemberAbsent = membersAtFault(incident).some((name) => absent.has(name));
	if (isMemberAbsent && !rowOf(incident)?.isUnshared) return false;
	// A reporter that has just started has not run its checks yet.
	return !reporters.some((name) => starting.has(name));
}

/** Shares this node's alarms with every member, and merges theirs into one list of incidents. */
import { z } from 'zod';
import { minerAddress } from '../../../codec/address.ts';
import type { MemberView } from '../../../core/reader.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { isGranted, type Roster, type RosterPeer } from '../../../domain/roster.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { SharedValues, ValueType } from '../../base/messaging/shared-values.ts';
import type { AnyAlarm } from '../../base/runtime/alarms.ts';
import { judged, type VerdictSource } from '../notifications/verdicts.ts';
import { explain } from './causes.ts';
import type { Delays } from './delays.ts';
import { brokenBy, componentOf, endingOf } from './faults.ts';
import { fairShare, fitStatement, type Incident, incidentSchema, incidentsOf, mergeIncidents } from './incident.ts';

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

/** Every node learns these by itself. A node that was cut off would share outdated ones. */
const UNSHARED = [
	'member-down',
	'node-isolated',
	'plan-does-not-fit',
	'sectors-at-risk',
	'sectors-faulty',
	'verdict-unknown',
];

export interface MeshAlarmsOptions {
	readonly self: NodeId;
	readonly clock: Clock;
	readonly values: Pick<SharedValues, 'publish' | 'list'>;
	readonly notifies: () => boolean;
}

export interface MeshStatus {
	/** Each consequence names its cause. */
	readonly incidents: readonly Incident[];
	/** The `member-down` incidents that follow unless the absent members return. */
	readonly impending: readonly Incident[];
	readonly delays: Delays;
	/** The members that send no notifications, because they are down or cannot write their store. */
	readonly idle: ReadonlySet<NodeId>;
	/** The names of the storage nodes. */
	readonly holders: ReadonlySet<string>;
	/** The names of the members that started recently. */
	readonly starting: ReadonlySet<string>;
	/** The names of the members that have shown no sign of life since this node started. */
	readonly unseen: ReadonlySet<string>;
	/** The names of the running members that have a receiver. */
	readonly notifiers: readonly string[];
}

export type Liveness = Pick<MemberView, 'id' | 'isUp' | 'silentMs'>;

export interface Observation {
	readonly alarms: readonly AnyAlarm[];
	readonly peers: readonly Liveness[];
	readonly roster: Roster;
	readonly synced: boolean;
	readonly delays: Delays;
	/** The node takes in no heartbeats meanwhile, so it cannot tell who is absent. */
	readonly isStoreStalled?: boolean;
	/** The incidents that members told this node directly, because they cannot publish. */
	readonly relayed?: readonly Incident[];
	/** True for another member's incident that this node knows to be a past event. */
	readonly isPast?: (incident: Incident) => boolean;
}

/**
 * False while the incident's absence may only mean that its members have not found it again since their start, or no
 * longer see the chain.
 */
export function hasEnded(
	incident: Pick<Incident, 'code' | 'subject' | 'severity' | 'nodes'>,
	mesh: MeshStatus,
): boolean {
	const { code, subject, nodes } = incident;
	if (code === 'member-down') return !mesh.unseen.has(subject);
	const component = componentOf(incident);
	const needsChain = component === 'head' || endingOf(incident) === 'loss';
	const isBlind = (name: string): boolean =>
		mesh.incidents.some((one) => brokenBy(one) === 'full-node' && one.nodes.includes(name));
	return !nodes.some((name) => mesh.starting.has(name)) && !(needsChain && nodes.every(isBlind));
}

export class MeshAlarms {
	readonly #options: MeshAlarmsOptions;
	readonly #startedMs: number;
	#absentSinceMs = new Map<NodeId, number>();
	#down = new Set<NodeId>();
	#incidents: readonly Incident[] = [];
	#sinceWallMs = new Map<string, number>();
	#published = { key: '', atMs: 0 };

	constructor(options: MeshAlarmsOptions) {
		this.#options = options;
		this.#startedMs = options.clock.now();
	}

	update(observation: Observation, verdicts: VerdictSource): MeshStatus {
		const { alarms, peers, roster, delays, relayed = [], isPast } = observation;
		const { self, clock, values } = this.#options;
		const notifies = this.#options.notifies();
		const members = new Map<string, RosterPeer>(roster.peers.map((peer) => [peer.id, peer]));
		const nameOf = (id: string): string => members.get(id)?.name ?? id;
		const shared = values.list(REPORT).filter(({ author }) => author !== self);
		const absentMs = this.#findAbsent(observation.isStoreStalled ? [] : peers);
		const witnesses = shared.flatMap(({ author, value }) => (absentMs.has(author) ? [] : [value.absent]));
		const isMissed = (id: NodeId): boolean => witnesses.every((absent) => absent?.includes(id) ?? true);
		const absentFor = (ms: number): NodeId[] => [...absentMs].filter(([, age]) => age >= ms).map(([id]) => id);
		const isDown = (id: NodeId): boolean =>
			this.#down.has(id) || isMissed(id) || (absentMs.get(id) ?? 0) >= limits.memberDownMs;
		const down = new Set(absentFor(delays.downMs).filter(isDown));
		this.#down = down;
		const up = roster.peers.filter(({ id }) => !down.has(id));
		const describe = (list: readonly AnyAlarm[], ageMs = 0): Incident[] =>
			incidentsOf(list, nameOf(self), nameOf, clock.wallMs() - ageMs);
		const outages = (ids: readonly NodeId[]): Incident[] =>
			roster.peers.flatMap((peer) =>
				ids.includes(peer.id) ? describe([memberDown(peer, up, roster)], absentMs.get(peer.id)) : [],
			);
		const isolation = describe(
			isolated(self, [...absentMs.values()], roster, delays),
			Math.max(0, ...absentMs.values()),
		);
		const own = mergeIncidents(
			[...describe(alarms), ...isolation, ...outages([...down])].map((incident) => ({
				...incident,
				sinceWallMs: this.#sinceWallMs.get(incident.id) ?? incident.sinceWallMs,
			})),
		);
		this.#sinceWallMs = new Map(own.map(({ id, sinceWallMs }) => [id, sinceWallMs]));
		const uptimeMs = clock.now() - this.#startedMs;
		const absent = delays.downMs < limits.memberDownMs && { absent: absentFor(delays.downMs / 2) };
		const report = { starting: uptimeMs <= delays.startMs, notifies, incidents: own, ...absent };
		this.#publish(report);

		const reports = [{ author: self, value: report }, ...shared];
		// A node's death does not fix its alarms. They stay, unless a member with the same roles can judge them.
		const isReplaced = (author: NodeId): boolean =>
			down.has(author) && up.some(({ roles }) => members.get(author)?.roles.every((role) => roles.includes(role)));
		const reported = shared
			.flatMap(({ author, value }) => value.incidents.filter(({ scope }) => scope === 'node' || !isReplaced(author)))
			.filter((incident) => !isPast?.(incident));
		const merged = mergeIncidents(escalateChainLoss([...own, ...reported, ...relayed], up));
		// Merging again restores the order.
		this.#incidents = explain(mergeIncidents(merged.map((one) => judged(one, verdicts))), this.#incidents, delays);
		const namesWith = (flag: 'starting' | 'notifies'): string[] =>
			reports.filter(({ author, value }) => value[flag] && !down.has(author)).map(({ author }) => nameOf(author));
		const stalled = roster.peers.filter(({ name }) => relayed.some(({ subject }) => subject === name));
		const isImpending = (id: NodeId): boolean =>
			!down.has(id) && ((absentMs.get(id) ?? 0) < delays.downMs || isMissed(id));
		return {
			incidents: this.#incidents,
			impending: outages([...absentMs.keys()].filter(isImpending)),
			delays,
			idle: down.union(new Set(stalled.map(({ id }) => id))),
			holders: new Set(roster.peers.filter(({ roles }) => roles.includes('storage')).map(({ name }) => name)),
			starting: new Set(namesWith('starting')),
			unseen: new Set(
				peers.filter(({ isUp, silentMs }) => !isUp && (silentMs ?? uptimeMs) >= uptimeMs).map(({ id }) => nameOf(id)),
			),
			notifiers: namesWith('notifies').sort(),
		};
	}

	/** The members that are not up, and for how long. */
	#findAbsent(peers: readonly Liveness[]): Map<NodeId, number> {
		const now = this.#options.clock.now();
		const absent = peers.filter(({ isUp }) => !isUp);
		this.#absentSinceMs = new Map(absent.map(({ id }) => [id, this.#absentSinceMs.get(id) ?? now]));
		return new Map(this.#absentSinceMs.entries().map(([id, sinceMs]) => [id, now - sinceMs]));
	}

	#publish(report: z.infer<typeof reportSchema>): void {
		const { clock, values } = this.#options;
		const incidents = fairShare(
			report.incidents.filter(({ code }) => !UNSHARED.includes(code)),
			fitStatement,
		);
		const key = [report.starting, report.absent, ...incidents.map(({ id, severity }) => id + severity)].join();
		if (key === this.#published.key && clock.now() - this.#published.atMs < limits.incidentUpdateMs) return;
		this.#published = { key, atMs: clock.now() };
		values.publish(REPORT, 'all', { ...report, incidents });
	}
}

/** If all other members vanish at once, the fault is more likely this node's network than each of them. */
function isolated(self: NodeId, absentMs: readonly number[], { peers }: Roster, { downMs }: Delays): AnyAlarm[] {
	const [first, last] = [Math.max(...absentMs), Math.min(...absentMs)];
	if (absentMs.length < Math.max(2, peers.length - 1) || first < downMs || first - last >= downMs) return [];
	const reason = `it has lost all ${absentMs.length} other members, so it is cut off or they are all down`;
	return [{ code: 'node-isolated', subject: self, facts: { reason } }];
}

/** Critical if a miner has no other node for one of the member's roles. `sectors-at-risk` covers its sectors. */
function memberDown(member: RosterPeer, up: readonly RosterPeer[], { miners }: Roster): AnyAlarm {
	const losses = miners.flatMap(({ miner }) => {
		const lost = member.roles.filter(
			(role) =>
				role !== 'bootstrap' && isGranted(member, role, miner) && !up.some((peer) => isGranted(peer, role, miner)),
		);
		return lost.length === 0 ? [] : [{ miner: minerAddress(miner), roles: lost.join(' or ') }];
	});
	const [first] = losses;
	const facts =
		first === undefined
			? { reason: `no heartbeat arrives from this ${member.roles.join(' and ')} node` }
			: {
					reason: `${first.miner} has no running ${first.roles} node`,
					severity: 'critical',
					miner: losses.map(({ miner }) => miner).join(),
				};
	return { code: 'member-down', subject: member.id, facts: { ...facts, node: member.name } };
}

/** A lost full node is critical once no running submitter has one. */
function escalateChainLoss(incidents: readonly Incident[], up: readonly RosterPeer[]): readonly Incident[] {
	const lost = incidents.filter(({ code }) => code === 'chain-lost').flatMap(({ nodes }) => nodes);
	if (up.some(({ name, roles }) => roles.includes('submitter') && !lost.includes(name))) return incidents;
	return incidents.map((incident) =>
		incident.code === 'chain-lost' ? { ...incident, severity: 'critical' } : incident,
	);
}

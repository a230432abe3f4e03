/** Shares this node's alarms with every member, and merges theirs into one list of incidents. */
import { z } from 'zod';
import { minerAddress } from '../../../codec/address.ts';
import type { MemberView } from '../../../core/reader.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { isGranted, type Roster, type RosterPeer } from '../../../domain/roster.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { SharedValues, ValueType } from '../../base/messaging/shared-values.ts';
import {
	fitStatement,
	type Incident,
	incidentSchema,
	incidentsOf,
	mergeIncidents,
	type ReportedAlarm,
} from './incident.ts';

const reportSchema = z.object({
	/** The node started recently, so its checks may not have raised every alarm again. */
	starting: z.boolean(),
	/** The node has a receiver in `[alerts]`. */
	notifies: z.boolean(),
	incidents: z.array(incidentSchema),
});

const REPORT: ValueType<z.infer<typeof reportSchema>> = {
	name: 'alarms',
	schema: reportSchema,
	epochs: limits.incidentEpochs,
	renew: true,
};

/** Every node learns these by itself. A node that was cut off would share outdated ones. */
const UNSHARED = ['member-down', 'sectors-at-risk', 'sectors-faulty'];

export interface MeshAlarmsOptions {
	readonly self: NodeId;
	readonly clock: Clock;
	readonly values: Pick<SharedValues, 'publish' | 'list'>;
	readonly downAfterMs: number;
	readonly notifies: boolean;
}

export interface MeshStatus {
	readonly incidents: readonly Incident[];
	readonly down: ReadonlySet<NodeId>;
	/** The names of the members that started recently. */
	readonly starting: ReadonlySet<string>;
	/** The names of the members that have shown no sign of life since this node started. */
	readonly unseen: ReadonlySet<string>;
	/** The names of the running members that have a receiver. */
	readonly notifiers: readonly string[];
}

export type Liveness = Pick<MemberView, 'id' | 'isUp' | 'silentMs'>;

export class MeshAlarms {
	readonly #options: MeshAlarmsOptions;
	readonly #startedMs: number;
	#seenMs = new Map<NodeId, number>();
	#sinceWallMs = new Map<string, number>();
	#published = { key: '', atMs: 0 };

	constructor(options: MeshAlarmsOptions) {
		this.#options = options;
		this.#startedMs = options.clock.now();
	}

	update(alarms: readonly ReportedAlarm[], peers: readonly Liveness[], roster: Roster): MeshStatus {
		const { self, clock, values, downAfterMs, notifies } = this.#options;
		const members = new Map<string, RosterPeer>(roster.peers.map((peer) => [peer.id, peer]));
		const nameOf = (id: string): string => members.get(id)?.name ?? id;
		const down = this.#findDown(peers);
		const up = roster.peers.filter(({ id }) => !down.has(id));
		const outages = roster.peers.filter(({ id }) => down.has(id)).map((peer) => memberDown(peer, up, roster));
		const own = mergeIncidents(
			incidentsOf([...alarms, ...outages], nameOf(self), nameOf, clock.wallMs()).map((incident) => ({
				...incident,
				sinceWallMs: this.#sinceWallMs.get(incident.id) ?? incident.sinceWallMs,
			})),
		);
		this.#sinceWallMs = new Map(own.map(({ id, sinceWallMs }) => [id, sinceWallMs]));
		const uptimeMs = clock.now() - this.#startedMs;
		const report = { starting: uptimeMs <= Math.min(downAfterMs, limits.alertStartMs), notifies, incidents: own };
		this.#publish(report);

		const reports = [{ author: self, value: report }, ...values.list(REPORT).filter(({ author }) => author !== self)];
		// A node's death does not fix its alarms. They stay, unless a member with the same roles can judge them.
		const isReplaced = (author: NodeId): boolean =>
			down.has(author) && up.some(({ roles }) => members.get(author)?.roles.every((role) => roles.includes(role)));
		const incidents = reports.flatMap(({ author, value }) =>
			isReplaced(author) ? value.incidents.filter(({ scope }) => scope === 'node') : value.incidents,
		);
		const namesWith = (flag: 'starting' | 'notifies'): string[] =>
			reports.filter(({ author, value }) => value[flag] && !down.has(author)).map(({ author }) => nameOf(author));
		return {
			incidents: mergeIncidents(escalateChainLoss(incidents, up)),
			down,
			starting: new Set(namesWith('starting')),
			unseen: new Set(
				peers.filter(({ isUp, silentMs }) => !isUp && (silentMs ?? uptimeMs) >= uptimeMs).map(({ id }) => nameOf(id)),
			),
			notifiers: namesWith('notifies').sort(),
		};
	}

	/** The members that have not been up for `downAfterMs`. */
	#findDown(peers: readonly Liveness[]): Set<NodeId> {
		const { clock, downAfterMs } = this.#options;
		const now = clock.now();
		this.#seenMs = new Map(peers.map(({ id, isUp }) => [id, isUp ? now : (this.#seenMs.get(id) ?? now)]));
		return new Set([...this.#seenMs].filter(([, at]) => now - at >= downAfterMs).map(([node]) => node));
	}

	#publish(report: z.infer<typeof reportSchema>): void {
		const { clock, values } = this.#options;
		const incidents = fitStatement(report.incidents.filter(({ code }) => !UNSHARED.includes(code)));
		const key = [report.starting, ...incidents.map(({ id, severity }) => id + severity)].join();
		if (key === this.#published.key && clock.now() - this.#published.atMs < limits.incidentUpdateMs) return;
		this.#published = { key, atMs: clock.now() };
		values.publish(REPORT, 'all', { ...report, incidents });
	}
}

/** Critical if a miner has no other node for one of the member's roles. `sectors-at-risk` covers its sectors. */
function memberDown(member: RosterPeer, up: readonly RosterPeer[], { miners }: Roster): ReportedAlarm {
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

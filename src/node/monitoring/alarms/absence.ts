/**
 * Follows the members that show no sign of life, and describes them as alarms. A member is absent as soon as the core's
 * failure detector says so, and down once that has lasted.
 *
 * Invariant: no member is down before it has been absent for `downMs`. It then stays down until it returns.
 *
 * Example: the only prover of f01000 stops.
 *
 *     absent for 10 s    it is `impending`, and has no alarm yet
 *     absent for 45 s    it is down, and `member-down` is critical: "f01000 has no running prover node"
 */
import { minerAddress } from '../../../codec/chain/address.ts';
import type { MemberView } from '../../../core/reader.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { DRAINED_TITLE } from '../../../domain/monitoring/alarm-texts.ts';
import type { Alarm } from '../../../domain/monitoring/alarms.ts';
import { OLDEST_RELEASE } from '../../../domain/releases.ts';
import { isGranted, type Roster, type RosterPeer } from '../../../domain/roster.ts';
import { countOf } from '../../../text/format.ts';
import type { SharedValue } from '../../base/messaging/shared-values.ts';
import type { Member } from '../observations/members/members.ts';

export type Liveness = Pick<MemberView, 'id' | 'isUp' | 'silentMs'>;

export interface Absent {
	/** For how many milliseconds each absent member has been away. */
	readonly absences: ReadonlyMap<NodeId, number>;
	/** Those that have been away for half of `downMs`. The report lists them early, so that the others know in time. */
	readonly missed: NodeId[];
	readonly down: ReadonlySet<NodeId>;
	/** The absent members that will be down unless they return. */
	readonly impending: readonly NodeId[];
	/** The members that this node has seen, or that have published a report. */
	readonly everSeen: ReadonlySet<NodeId>;
}

export class Absence {
	/** When a member last came back. */
	returnedMs = -Infinity;
	/** When each absent member was first missed. Its return removes the entry. */
	#sinceMs = new Map<NodeId, number>();
	/** The members that were down at the last update. */
	#down: ReadonlySet<NodeId> = new Set();
	/** The members that are known to have run. One leaves this set only when it is no longer among the peers. */
	#everSeen: ReadonlySet<NodeId> = new Set();

	/**
	 * The operator may set `downMs` lower than the time that a relayed heartbeat takes. A member could then look down
	 * only because this node has no direct link to it. So until the default delay has passed, the `reports` of all
	 * present members must miss it too. A report without such a list counts as agreeing.
	 */
	update(
		peers: readonly Liveness[],
		now: number,
		downMs: number,
		reports: readonly SharedValue<{ readonly absent?: readonly string[] | undefined }>[],
	): Absent {
		if (peers.some(({ id, isUp }) => isUp && this.#sinceMs.has(id))) this.returnedMs = now;
		this.#sinceMs = new Map(peers.filter(({ isUp }) => !isUp).map(({ id }) => [id, this.#sinceMs.get(id) ?? now]));
		const absences = new Map(this.#sinceMs.entries().map(([id, sinceMs]) => [id, now - sinceMs]));
		const absentFor = (leastMs: number): NodeId[] => [...absences].filter(([, ms]) => ms >= leastMs).map(([id]) => id);

		const witnesses = reports.filter(({ author }) => !absences.has(author));
		const isMissedByAll = (id: NodeId): boolean => witnesses.every(({ value }) => value.absent?.includes(id) ?? true);
		const needsNoWitness = new Set([...this.#down, ...absentFor(limits.memberDownMs)]);
		this.#down = new Set(absentFor(downMs).filter((id) => needsNoWitness.has(id) || isMissedByAll(id)));
		const impending = [...absences].filter(([, ms]) => ms < downMs).map(([id]) => id);

		const hasRun = this.#everSeen.union(new Set(reports.map(({ author }) => author)));
		this.#everSeen = new Set(peers.filter(({ id, isUp }) => isUp || hasRun.has(id)).map(({ id }) => id));
		return { absences, missed: absentFor(downMs / 2), down: this.#down, impending, everSeen: this.#everSeen };
	}
}

/**
 * Returns `node-isolated` if this node reaches no member, and the last two or more vanished within `downMs` of each
 * other. This node's network is then the likely fault.
 */
export function isolated(
	self: NodeId,
	{ absences, everSeen }: Absent,
	{ peers }: Roster,
	downMs: number,
	isDrained: (id: NodeId) => boolean,
): Alarm[] {
	const reachesSomeMember = absences.size < peers.length - 1;
	if (reachesSomeMember) return [];
	const shortestMs = Math.min(...absences.values());
	// A server that has long been dead, has never run or was drained says nothing about this node's network.
	const lostTogether = [...absences].filter(
		([id, ms]) => everSeen.has(id) && !isDrained(id) && ms - shortestMs < downMs,
	);
	const outageMs = Math.max(...lostTogether.map(([, ms]) => ms));
	if (lostTogether.length < 2 || outageMs < downMs) return [];
	const reason = `it has lost all ${absences.size} other members, so it is cut off or they are all down`;
	return [{ code: 'node-isolated', subject: self, facts: { reason, ageMs: outageMs } }];
}

/**
 * The alarm of a member that is down, unless it has left the roster. It is critical if a miner has no other node for
 * one of the member's roles. The sectors that only this member stores get their own alarm, `sectors-at-risk`.
 */
export function memberDown(id: NodeId, self: NodeId, roster: Roster, absent: Absent, isDrained = false): Alarm[] {
	const member = roster.peers.find((peer) => peer.id === id);
	if (member === undefined) return [];
	const running = roster.peers.filter((peer) => !absent.down.has(peer.id));
	const unserved = roster.miners.flatMap(({ miner }) => {
		const granted = member.roles.filter((role) => role !== 'bootstrap' && isGranted(member, role, miner));
		const lost = granted.filter((role) => !running.some((peer) => isGranted(peer, role, miner)));
		return lost.length === 0 ? [] : [{ miner: minerAddress(miner), roles: lost.join(' or ') }];
	});
	const [first] = unserved;
	// A later reason replaces an earlier one: a lost site says more than a lost role, and that more than a heartbeat.
	const facts = {
		node: member.name,
		ageMs: absent.absences.get(id) ?? 0,
		reason: `no heartbeat arrives from this ${member.roles.join(' and ')} node`,
		...(first && {
			reason: `${first.miner} has no running ${first.roles} node`,
			severity: 'critical' as const,
			miner: unserved.map(({ miner }) => miner).join(),
		}),
	};
	const drainFacts = {
		title: DRAINED_TITLE,
		reason: `\`poster-node stop --drain\` has stopped it${first ? `, and ${facts.reason}` : ''}.`,
	};
	const cause = isDrained ? drainFacts : siteFacts(member, self, roster, absent);
	return [{ code: 'member-down', subject: id, facts: { ...facts, ...cause } }];
}

/**
 * A member that systemd keeps restarting finishes no proof, but is never absent for long enough to be down. So the
 * number of crashes in its profile also raises `member-down`.
 */
export function crashLoop({ id, name, profile }: Member): Alarm[] {
	const crashes = profile?.crashes ?? 0;
	if (crashes < limits.flappingTimes) return [];
	const facts = {
		node: name,
		title: 'A member keeps crashing',
		reason: `${name} has restarted ${crashes} times in a row without a graceful shutdown.`,
		advice: `Look for the error in the log of ${name}, and for out-of-memory kills in \`dmesg\`. After the repair, run \`poster-node stop\` there and start it again, or wait half an hour.`,
	};
	return [{ code: 'member-down', subject: id, facts }];
}

export function outdatedMember({ id, name, profile, isOutdated }: Member): Alarm[] {
	if (!isOutdated) return [];
	const reason = `${name} runs ${profile?.version}, and this mesh needs ${OLDEST_RELEASE} or later. It may ignore the miners' modes, and counts for no role.`;
	return [{ code: 'member-outdated', subject: id, facts: { node: name, reason } }];
}

type SiteFacts = { site?: string; ownSite?: string; reason?: string };

/** Names the member's site. If a site has several members and all are absent, the reason is a split or a power cut. */
function siteFacts({ site }: RosterPeer, self: NodeId, { peers }: Roster, { absences }: Absent): SiteFacts {
	const neighbours = peers.filter((peer) => peer.site === site);
	const ownSite = peers.find(({ id }) => id === self)?.site;
	const isOnlySite = neighbours.length === peers.length;
	if (isOnlySite) return {};
	const isWholeSiteAbsent = neighbours.length >= 2 && neighbours.every(({ id }) => absences.has(id));
	if (ownSite === undefined || !isWholeSiteAbsent) return { site };
	const reason = `The site ${ownSite} reaches none of the ${countOf(neighbours.length, 'member')} of ${site}. The link between the sites is down, or ${site} has lost power.`;
	return { site, ownSite, reason };
}

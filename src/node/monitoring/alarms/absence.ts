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
import type { Alarm } from '../../../domain/alarms.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { isGranted, type Roster, type RosterPeer } from '../../../domain/roster.ts';
import { countOf } from '../../../text/format.ts';
import type { Member } from '../observations/members/members.ts';

export type Liveness = Pick<MemberView, 'id' | 'isUp' | 'silentMs'>;

/** For how long each absent member has been away. */
type Absences = ReadonlyMap<NodeId, number>;

interface Absent {
	readonly absences: Absences;
	readonly down: ReadonlySet<NodeId>;
	/** The absent members that will be down unless they return. */
	readonly impending: readonly NodeId[];
	/** The members that this node has seen, or that have shared their view. */
	readonly met: ReadonlySet<NodeId>;
}

export class Absence {
	/** When a member last came back. */
	returnedMs = -Infinity;
	/** When each absent member was first missed. Its return removes the entry. */
	#sinceMs = new Map<NodeId, number>();
	/** The members that were down at the last update. */
	#down: ReadonlySet<NodeId> = new Set();
	/** The members that are known to have run. One leaves this set only when it is no longer among the peers. */
	#met: ReadonlySet<NodeId> = new Set();

	/**
	 * `views` says which members each other member misses. If `downMs` is short, a relayed heartbeat can take longer than
	 * that. So until the default delay has passed, a member is down only if the others miss it too.
	 */
	update(
		peers: readonly Liveness[],
		now: number,
		downMs: number,
		views: readonly { readonly author: NodeId; readonly absent: readonly string[] | undefined }[],
	): Absent {
		if (peers.some(({ id, isUp }) => isUp && this.#sinceMs.has(id))) this.returnedMs = now;
		this.#sinceMs = new Map(peers.filter(({ isUp }) => !isUp).map(({ id }) => [id, this.#sinceMs.get(id) ?? now]));
		const absences = new Map(this.#sinceMs.entries().map(([id, sinceMs]) => [id, now - sinceMs]));
		const isMissedByAll = (id: NodeId): boolean =>
			views.every(({ author, absent }) => absences.has(author) || (absent?.includes(id) ?? true));
		const down = [...absences].filter(([id, ms]) => {
			if (ms < downMs) return false;
			return this.#down.has(id) || isMissedByAll(id) || ms >= limits.memberDownMs;
		});
		this.#down = new Set(down.map(([id]) => id));
		const impending = [...absences].filter(([id, ms]) => !this.#down.has(id) && (ms < downMs || isMissedByAll(id)));
		const met = this.#met.union(new Set(views.map(({ author }) => author)));
		this.#met = new Set(peers.flatMap(({ id, isUp }) => (isUp || met.has(id) ? id : [])));
		return { absences, met: this.#met, down: this.#down, impending: impending.map(([id]) => id) };
	}
}

/** Returns `node-isolated` if all other members have vanished at once. This node's network is then the likely fault. */
export function isolated(self: NodeId, { absences, met }: Absent, { peers }: Roster, downMs: number): Alarm[] {
	const shortestMs = Math.min(...absences.values());
	// A server that has long been dead, or has never run, says nothing about this node's network.
	const lostTogetherMs = [...absences].flatMap(([id, ms]) => (met.has(id) && ms - shortestMs < downMs ? ms : []));
	const outageMs = Math.max(...lostTogetherMs);
	const reachesSomeMember = absences.size < peers.length - 1;
	if (reachesSomeMember) return [];
	if (lostTogetherMs.length < 2 || outageMs < downMs) return [];
	const reason = `it has lost all ${absences.size} other members, so it is cut off or they are all down`;
	return [{ code: 'node-isolated', subject: self, facts: { reason, ageMs: outageMs } }];
}

/**
 * The alarm of a member that is down. It is critical if a miner has no other node for one of the member's roles. The
 * sectors that only this member stores get their own alarm, `sectors-at-risk`.
 */
export function memberDown(member: RosterPeer, self: NodeId, roster: Roster, { absences, down }: Absent): Alarm {
	const up = roster.peers.filter(({ id }) => !down.has(id));
	const losses = roster.miners.flatMap(({ miner }) => {
		const lost = member.roles.filter(
			(role) =>
				role !== 'bootstrap' && isGranted(member, role, miner) && !up.some((peer) => isGranted(peer, role, miner)),
		);
		return lost.length === 0 ? [] : [{ miner: minerAddress(miner), roles: lost.join(' or ') }];
	});
	const [first] = losses;
	const facts = {
		node: member.name,
		ageMs: absences.get(member.id) ?? 0,
		reason: `no heartbeat arrives from this ${member.roles.join(' and ')} node`,
		...(first && {
			reason: `${first.miner} has no running ${first.roles} node`,
			severity: 'critical' as const,
			miner: losses.map(({ miner }) => miner).join(),
		}),
	};
	return { code: 'member-down', subject: member.id, facts: { ...facts, ...siteFacts(member, self, roster, absences) } };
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

/** Names the member's site. If a site has several members and all are absent, the reason is a split or a power cut. */
function siteFacts(
	{ site }: RosterPeer,
	self: NodeId,
	{ peers }: Roster,
	absences: Absences,
): { site?: string; ownSite?: string; reason?: string } {
	const neighbours = peers.filter((peer) => peer.site === site);
	const ownSite = peers.find(({ id }) => id === self)?.site;
	const isOnlySite = neighbours.length === peers.length;
	if (isOnlySite) return {};
	const isWholeSiteAbsent = neighbours.length >= 2 && neighbours.every(({ id }) => absences.has(id));
	if (ownSite === undefined || !isWholeSiteAbsent) return { site };
	const reason = `The site ${ownSite} reaches none of the ${countOf(neighbours.length, 'member')} of ${site}. The link between the sites is down, or ${site} has lost power.`;
	return { site, ownSite, reason };
}

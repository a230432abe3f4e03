/**
 * Who has the current mesh key, as `GET /mesh-key` and the alarm report it.
 *
 * When two nodes have no key in common, the handshake fails without showing which of them is behind. So `keyAlarms`
 * first decides whether to blame this node, or to name both sides. It then reports the other members that lack the key.
 */
import type { Facts } from '../../../domain/alarms.ts';
import type { RosterMeshKey } from '../../../domain/roster.ts';

export interface KeyHolder {
	readonly name: string;
	readonly self: boolean;
	readonly up: boolean;
	/** The member has announced that it stored the current key. */
	readonly hasKey: boolean;
	/** The last dial to the member found no common key. */
	readonly refuses: boolean;
}

export interface MeshKeyReport {
	/** Null until the first rotation. */
	readonly meshKey: RosterMeshKey | null;
	readonly members: readonly KeyHolder[];
}

const BEHIND = 'missed a rotation or was restored from an older backup';

export const timeText = (wallMs: number): string => new Date(wallMs).toISOString().replace(/\.\d+/, '');

export function wayBack(name: string): string {
	return `A running node fetches the key by itself if the roster lists it, unless it or the others run a release before 0.11. If it does not, run \`poster-node roster invite --out invite.json\` on a member that has the current key, and copy invite.json to ${name}. Restart the node there with \`poster-node start --invite invite.json\`. It keeps its identity and its store.`;
}

/** What a node knows about itself. A refused handshake does not say which side is behind. */
export interface OwnPast {
	/** The home was restored from a backup, and has not synced with a member since. */
	readonly isRestored?: boolean;
	/** The node has had a peer since it started. */
	readonly hadPeer?: boolean;
}

/** The facts of `mesh-key-missing`, by member name. `isLate` is false for a member that may be fetching the key now. */
export function keyAlarms(
	{ meshKey, members }: MeshKeyReport,
	nowWallMs: number,
	isLate: (name: string) => boolean,
	{ isRestored = false, hadPeer = false }: OwnPast = {},
): ReadonlyMap<string, Facts<'mesh-key-missing'>> {
	const generation = meshKey?.generation ?? 0;
	const own = members.find(({ self }) => self)?.name ?? 'this node';
	const refusing = members.filter(({ refuses }) => refuses).map(({ name }) => name);
	// A node that reaches no member may itself be behind. But if it had a peer and only one member refuses it, that
	// member is the likelier cause.
	const isOutside = !members.some(({ self, up }) => up && !self) && (!hadPeer || refusing.length > 1);
	const alarms = new Map<string, Facts<'mesh-key-missing'>>();
	if (refusing.length > 0 && (meshKey === null || isOutside)) {
		if (meshKey === null || isRestored || refusing.length > 1) {
			const cause = isRestored ? 'was restored from a backup that is older than the last key rotation' : BEHIND;
			const reason = `${own} ${cause}. Its mesh key, generation ${generation}, is no longer accepted by ${refusing.join(', ')}. They only look down from ${own}, and need no restart.`;
			return alarms.set(own, { reason, advice: wayBack(own), generation, node: own, severity: 'critical' });
		}
		const reason = `${own} and ${refusing[0]} have no mesh key in common. ${own} has generation ${generation}. One of them ${BEHIND}.`;
		const advice = wayBack('the member whose `roster show` prints the lower generation, or none');
		alarms.set(`${own} or ${refusing[0]}`, { reason, advice, generation, node: `${own},${refusing[0]}` });
	}
	// A restored node has not received the members' announcements yet.
	if (meshKey === null || isRestored) return alarms;
	for (const member of members) {
		const { name, hasKey, refuses } = member;
		if (refuses && isOutside) continue;
		if (!hasKey && (refuses || isLate(name))) alarms.set(name, { ...lacking(member, meshKey, nowWallMs), node: name });
		else if (refuses) {
			const reason = `${name} runs, but no longer has mesh key generation ${generation}. It was probably restored from an older backup.`;
			alarms.set(name, { reason, advice: wayBack(name), generation, node: name });
		}
	}
	return alarms;
}

function lacking(
	{ name, up }: KeyHolder,
	{ generation, graceEndsMs }: RosterMeshKey,
	nowWallMs: number,
): Facts<'mesh-key-missing'> {
	const isOver = graceEndsMs <= nowWallMs;
	const end = timeText(graceEndsMs);
	const reason = `${name} lacks mesh key generation ${generation}. The grace period ${isOver ? 'ended' : 'ends'} at ${end}.`;
	if (up) {
		const advice = `Start a member that has the key, and run \`poster-node doctor\` on ${name}. If no member has the key, run \`poster-node roster rotate-key\` again.`;
		return { reason, advice, generation };
	}
	const advice = isOver
		? wayBack(name)
		: `Run \`poster-node start\` on ${name} before ${end}. It then fetches the key.`;
	return { reason, advice, generation };
}

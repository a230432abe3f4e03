/**
 * Who has the current mesh key, as `GET /mesh-key` and the alarm `mesh-key-missing` report it. Each rotation of the key
 * raises its generation by one.
 *
 * When two nodes have no key in common, the handshake fails without showing which of them is behind. So `keyAlarms`
 * first decides whether to blame this node, or to name both sides. It then reports the other members that lack the key.
 *
 * Example: store-1 starts after it has missed a rotation, and two members refuse it. It blames itself, with a critical
 * alarm. Those two still reach each other, so they report store-1.
 */
import type { Facts } from '../../../domain/monitoring/alarms.ts';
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

/** The advice that brings a member without the current key back into the mesh. */
export function wayBack(name: string): string {
	return `A running node fetches the key by itself if the roster lists it. If it does not, run \`poster-node roster invite --out invite.json\` on a member that has the current key, and copy invite.json to ${name}. Restart the node there with \`poster-node start --invite invite.json\`. It keeps its identity and its store.`;
}

/** What a node knows about itself. A refused handshake does not say which side is behind. */
export interface NodeHistory {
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
	{ isRestored = false, hadPeer = false }: NodeHistory = {},
): ReadonlyMap<string, Facts<'mesh-key-missing'>> {
	const generation = meshKey?.generation ?? 0;
	const selfName = members.find(({ self }) => self)?.name ?? 'this node';
	const refusing = members.filter(({ refuses }) => refuses).map(({ name }) => name);
	// A node that reaches no member may itself be behind. But if it had a peer and only one member refuses it, that
	// member is the likelier cause.
	const reachesMember = members.some(({ self, up }) => up && !self);
	const isCutOff = !reachesMember && (!hadPeer || refusing.length > 1);
	const alarms = new Map<string, Facts<'mesh-key-missing'>>();
	if (refusing.length > 0 && (meshKey === null || isCutOff)) {
		// Without `meshKey`, this node knows of no rotation, so it cannot be the one with the newer key.
		const isSelfBehind = meshKey === null || isRestored || refusing.length > 1;
		if (isSelfBehind) {
			const cause = isRestored ? 'was restored from a backup that is older than the last key rotation' : BEHIND;
			const reason = `${selfName} ${cause}. Its mesh key, generation ${generation}, is no longer accepted by ${refusing.join(', ')}. They only look down from ${selfName}, and need no restart.`;
			return alarms.set(selfName, {
				reason,
				advice: wayBack(selfName),
				generation,
				node: selfName,
				severity: 'critical',
			});
		}
		const reason = `${selfName} and ${refusing[0]} have no mesh key in common. ${selfName} has generation ${generation}. One of them ${BEHIND}.`;
		const advice = wayBack('the member whose `roster show` prints the lower generation, or none');
		alarms.set(`${selfName} or ${refusing[0]}`, { reason, advice, generation, node: `${selfName},${refusing[0]}` });
	}
	// A restored node has not received the members' announcements yet.
	if (meshKey === null || isRestored) return alarms;
	for (const member of members) {
		const { name, hasKey, refuses } = member;
		// The alarm above already names this member.
		if (refuses && isCutOff) continue;
		if (!hasKey && (refuses || isLate(name)))
			alarms.set(name, { ...missingKeyFacts(member, meshKey, nowWallMs), node: name });
		else if (refuses) {
			const reason = `${name} runs, but no longer has mesh key generation ${generation}. It was probably restored from an older backup.`;
			alarms.set(name, { reason, advice: wayBack(name), generation, node: name });
		}
	}
	return alarms;
}

function missingKeyFacts(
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

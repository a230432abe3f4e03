/** The roster: who is a member, and which roles it has for which miners. */

import type { ActorId, Hex32, NodeId } from '../../domain/ids.ts';
import type { Role, Roster } from '../../domain/roster.ts';
import { markRecordChanged, raiseAlarm } from '../runtime/index.ts';
import { indexRoster, type Uses } from './state.ts';

/**
 * Returns true if the roster replaces the current one. The higher version wins. For equal versions the lower hash wins,
 * and an alarm is raised.
 */
export function adoptRoster(state: Uses<'roster' | 'peers'>, roster: Roster, hash: Hex32): boolean {
	const current = state.roster;
	if (hash === current.hash) return false;
	if (roster.version === current.roster.version) {
		raiseAlarm(state, 'roster-conflict', String(roster.version), { ours: current.hash, theirs: hash });
	}
	const newer =
		roster.version > current.roster.version || (roster.version === current.roster.version && hash < current.hash);
	if (!newer || roster.network !== state.config.network) return false;
	Object.assign(current, indexRoster(roster, hash));
	for (const id of state.peers.keys()) {
		if (!current.byId.has(id)) state.peers.delete(id);
	}
	markRecordChanged(state);
	state.dirty = true;
	return true;
}

/** True if the roster gives the member this role, for `miner` if one is given. */
export function hasRole(state: Uses<'roster'>, id: NodeId, role: Role, miner?: ActorId): boolean {
	const peer = state.roster.byId.get(id);
	if (peer === undefined || !peer.roles.includes(role)) return false;
	if (miner === undefined) return true;
	// An empty list means every miner in the roster. Unknown miners are excluded, since each would cost memory.
	return peer.miners.length === 0 ? state.roster.senders.has(miner) : peer.miners.includes(miner);
}

/** True if this node is configured for the role and the roster allows it. */
export function selfHasRole(state: Uses<'roster'>, role: Role, miner?: ActorId): boolean {
	return state.config.roles.includes(role) && hasRole(state, state.config.self, role, miner);
}

export function membersWith(state: Uses<'roster'>, role: Role, miner?: ActorId): readonly NodeId[] {
	return state.roster.byId.keys().filter((id) => hasRole(state, id, role, miner));
}

/** The miner's sender address, or undefined if the miner is not in the roster. */
export function senderOf(state: Uses<'roster'>, miner: ActorId): string | undefined {
	return state.roster.senders.get(miner);
}

export function nameOf(state: Uses<'roster'>, id: NodeId): string {
	return state.roster.byId.get(id)?.name ?? id;
}

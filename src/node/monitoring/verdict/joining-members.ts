/**
 * Takes the joining members out of a snapshot. A new prover downloads its parameters for an hour before it first runs,
 * and nothing has broken meanwhile.
 *
 * Invariant: the verdicts are those from before the member was admitted. The exception is a member that alone has a
 * role for a miner whose proofs the mesh sends. That miner cannot be proven until it starts, so it counts as down.
 *
 * Example: f01000 is in shadow mode, and gpu-1 is admitted as its first prover. There is no alarm. If the operator
 * switches to active mode before gpu-1 has started, its `member-down` pages.
 */
import type { ActorId } from '../../../domain/ids.ts';
import type { Role } from '../../../domain/roster.ts';
import { type Member, serves } from '../observations/members/members.ts';
import { isSubmitting, type Situation } from './path/situation.ts';

export function withoutJoiningMembers(situation: Situation): Situation {
	const { members, incidents } = situation;
	const joining = members.filter((member) => member.isJoining && !isNeeded(situation, member));
	if (joining.length === 0) return situation;
	const names = new Set(joining.map(({ name }) => name));
	return {
		...situation,
		members: members.filter(({ name }) => !names.has(name)),
		incidents: incidents.filter(({ code, subject }) => code !== 'member-down' || !names.has(subject)),
	};
}

function isNeeded(situation: Situation, member: Member): boolean {
	const others = situation.members.filter(({ isJoining }) => !isJoining);
	const roles = member.roles.filter((role) => role !== 'bootstrap');
	const isOnlyOne = (role: Role, miner: ActorId): boolean =>
		serves(member, role, miner) && !others.some((other) => serves(other, role, miner));
	const miners = situation.miners.filter((miner) => isSubmitting(situation, miner));
	return miners.some((miner) => roles.some((role) => isOnlyOne(role, miner)));
}

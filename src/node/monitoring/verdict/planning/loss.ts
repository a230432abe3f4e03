/**
 * Resolves the argument of `plan --lose` to a member or one of its slots.
 *
 * Invariant: the given snapshot is not changed. A lost slot is removed from a copy.
 *
 * Example: `prover-1/gpu-0` gives a snapshot in which prover-1 lacks the slot `gpu-0-device-0`. `prover-1` gives the
 * same snapshot as before, and the member's machine for the forecast to leave out.
 */
import { PosterError } from '../../../../domain/errors.ts';
import type { Situation } from '../path/situation.ts';
import { type Absence, findMember, NO_ABSENCE, wholeMachineOf } from './absence.ts';

export interface PlannedLoss {
	/** `member` or `member/slot`. */
	readonly name: string;
	/** Without the lost slot. */
	readonly situation: Situation;
	readonly absence: Absence;
}

/** Throws `member-unknown` or `slot-unknown`. */
export function lossOf(situation: Situation, wanted: string): PlannedLoss {
	const slash = wanted.lastIndexOf('/');
	const namesMember = slash < 0 || situation.members.some(({ name }) => name === wanted);
	if (namesMember) {
		const member = findMember(situation, wanted);
		return { name: member.name, situation, absence: wholeMachineOf(situation, member) };
	}
	const owner = findMember(situation, wanted.slice(0, slash));
	const slot = wanted.slice(slash + 1);
	const { profile } = owner;
	const names = [...(profile?.slots ?? []), ...(profile?.reserves ?? [])].map(({ name }) => name);
	const lost = names.find((name) => name === slot || name.startsWith(`${slot}-device-`));
	if (profile === null || lost === undefined) {
		throw new PosterError('slot-unknown', `${owner.name} has no slot "${slot}" in service`, {
			advice: names.length === 0 ? 'Name the member alone.' : `Its slots are ${names.join(', ')}.`,
		});
	}
	const isKept = ({ name }: { readonly name?: string | undefined }): boolean => name !== lost;
	const rest = { ...profile, slots: profile.slots.filter(isKept), reserves: profile.reserves.filter(isKept) };
	const members = situation.members.map((member) => (member === owner ? { ...owner, profile: rest } : member));
	return { name: `${owner.name}/${lost}`, situation: { ...situation, members }, absence: NO_ABSENCE };
}

/**
 * Decides which members and slots a plan can count on. It reads the same checks as the verdict, but accepts a part
 * that is only untested.
 *
 * Invariant: a plan never counts a member that is absent or has failed a check. If the plan takes a member away, the
 * others must also have passed their rehearsal, because the operator may switch that machine off.
 *
 * Example: prover-2 has just restarted, and has not run its `spool` step yet. `plan` counts it.
 * `plan --lose prover-1` does not, until its steps have passed.
 */
import type { ActorId } from '../../../../domain/ids.ts';
import type { Role } from '../../../../domain/roster.ts';
import { endingOf, stoppedRoles } from '../../alarms/faults.ts';
import { groupHeadline } from '../../alarms/group.ts';
import type { Incident } from '../../alarms/incident.ts';
import type { Member } from '../../observations/members/members.ts';
import type { Profile } from '../../observations/members/profile.ts';
import type { Check } from '../path/checks.ts';
import { MinerPath } from '../path/miner-path.ts';
import type { Situation } from '../path/situation.ts';

export class PlannedPath extends MinerPath {
	/** The member that `plan --lose` or `maintenance` takes away. */
	readonly #lost: Member | undefined;

	constructor(situation: Situation, miner: ActorId, lost?: Member) {
		super(situation, miner);
		this.#lost = lost;
	}

	/** The members that can do the role. A prover must reach every sector that the others serve. */
	inRole(role: Role): readonly Member[] {
		return this.members(role).filter(
			(member) => this.can(member, role) && (role !== 'prover' || this.#reachesSectors(member)),
		);
	}

	can(member: Member, role: Role): boolean {
		return member !== this.#lost && this.parts(member, role).every((check) => this.#canCountOn(check, member));
	}

	/** A slot's timed proofs show that it works, so it counts before its first rehearsal. */
	hasSlot(member: Member, name = ''): boolean {
		return !isBroken(this.slot(member, name));
	}

	/** The best kind of slot that works. A member without a profile is assumed to have one. */
	bestSlot(): 'ordinary' | 'reserve' | 'none' {
		const provers = this.inRole('prover');
		const has = (member: Member, slots: readonly Pick<Profile['slots'][number], 'name' | 'miners'>[]): boolean =>
			slots.some(({ name, miners }) => miners?.includes(this.miner) !== false && this.hasSlot(member, name));
		if (provers.some((member) => member.profile === null || has(member, member.profile.slots))) return 'ordinary';
		const timed = ({ profile }: Member): NonNullable<Profile['reserves']> =>
			profile?.reserves?.filter(({ times }) => times.length > 0) ?? [];
		return provers.some((member) => has(member, timed(member))) ? 'reserve' : 'none';
	}

	/** True if a caller that cannot prove by itself has nowhere to send a deadline. */
	lacksAdapter(): boolean {
		return this.attached().some(({ provesItself, needsWindow, adapters }) => {
			if (!needsWindow || provesItself) return false;
			return !adapters.some(({ member, check }) => member !== this.#lost && !isBroken(check));
		});
	}

	/** True if the prover's broken links cost no sectors beyond those that are lost to every prover. */
	#reachesSectors(prover: Member): boolean {
		const hasFailed = this.situation.outcomes(prover.id, this.miner).some(({ passed }) => passed === false);
		const isCut = this.faults('link').some(({ nodes }) => nodes.includes(prover.name));
		if (this.#lost === undefined && !hasFailed && !isCut) return true;
		const links = this.links(prover);
		const absent = links.filter(({ holder }) => !this.can(holder, 'storage'));
		const lacking = links.filter(
			({ holder, check }) => !this.can(holder, 'storage') || !this.#canCountOn(check, prover),
		);
		const lostWith = (some: typeof links): number => this.sectorsLostWith(some.map(({ holder }) => holder));
		return lostWith(lacking) === lostWith(absent);
	}

	#canCountOn(check: Check, { profile }: Member): boolean {
		if (isBroken(check)) return false;
		const mustPass = this.#lost !== undefined && profile?.rehearsal?.enabled === true;
		const isUntested = check.state === 'unknown' && check.doubt !== 'rehearsal-off';
		return !(mustPass && isUntested);
	}
}

/** True for a failure, and for the two doubts that precede an alarm. */
function isBroken(check: Check): boolean {
	return check.state === 'unknown' ? ['member-absent', 'unconfirmed'].includes(check.doubt) : check.state === 'failed';
}

/** The headlines of the incidents that are critical or that keep a member from being counted. */
export function seriousAlarms(incidents: readonly Incident[]): readonly string[] {
	return incidents
		.filter((one) => one.severity === 'critical' || (one.code !== 'member-down' && stoppedRoles(one) !== undefined))
		.filter((one) => one.code !== 'plan-does-not-fit' && one.causedBy === undefined && endingOf(one) !== 'event')
		.map((cause) => groupHeadline(cause, incidents));
}

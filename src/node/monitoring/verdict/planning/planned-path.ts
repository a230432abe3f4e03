/**
 * Decides which members and slots a forecast can count on for one miner. `MinerPath` says whether each part has passed
 * its checks, has failed or is untested. This class turns that into a yes or no, and leaves out the `absence`: the
 * parts that the operator plans to switch off.
 *
 * Invariant: a plan never counts a member that is absent or has failed a check. If the plan takes a part away, the
 * others must also have passed their rehearsal, because the operator may switch that machine off.
 *
 * Example: prover-2 has just restarted, and has not run its `spool` step yet. `plan` counts it.
 * `plan --lose prover-1` does not, until its steps have passed.
 */
import type { ActorId } from '../../../../domain/ids.ts';
import type { Role } from '../../../../domain/roster.ts';
import { endingOf, stoppedRoles } from '../../alarms/faults.ts';
import { groupHeadline } from '../../alarms/group.ts';
import { groupIdOf, type Incident } from '../../alarms/incident.ts';
import type { Member } from '../../observations/members/members.ts';
import type { Profile } from '../../observations/members/profile.ts';
import { type ProvingSoftware, startEpochsOf } from '../../observations/miner-software/find-software.ts';
import { softwareOf } from '../miner-software.ts';
import type { Check } from '../path/checks.ts';
import { MinerPath } from '../path/miner-path.ts';
import { isSubmitting, type Situation, softwareSends } from '../path/situation.ts';

import { signersOf } from '../signers.ts';
import { type Absence, NO_ABSENCE } from './absence.ts';

export class PlannedPath extends MinerPath {
	readonly absence: Absence;
	#software: ProvingSoftware | undefined;

	constructor(situation: Situation, miner: ActorId, absence = NO_ABSENCE) {
		super(situation, miner);
		this.absence = absence;
	}

	software(): ProvingSoftware {
		this.#software ??= softwareOf(this);
		return this.#software;
	}

	/** The epochs from a challenge until the miner software starts on the deadline. */
	startEpochs(): number {
		return startEpochsOf(this.software());
	}

	/** The epochs from a challenge until the mesh starts on the proofs that will be sent. */
	requestEpochs(): number {
		return this.requesters().length > 0 ? this.startEpochs() : 0;
	}

	/** False if the miner software makes its own WindowPoSt, and the mesh sends none. */
	needsMeshProofs(): boolean {
		if (isSubmitting(this.situation, this.miner) || this.requesters().length > 0) return true;
		// A member without a profile may have an adapter that we cannot see.
		return !this.isIndependent() && this.attached().length === 0;
	}

	/**
	 * True if the miner software may send proofs during the absence, or right after it. Even after a take-over it
	 * may, if the operator asks to restart it and it cannot start safely. The way back begins with such a restart.
	 */
	softwareMaySend(): boolean {
		const { situation, miner, absence } = this;
		const { losesAllProvers, isStopped } = absence.software(miner);
		const isUnsafeRestart = absence.members.length === 0 && losesAllProvers && !isStopped;
		return softwareSends(situation, miner) || isUnsafeRestart;
	}

	usesSlots(): boolean {
		return this.needsMeshProofs() || this.situation.modeOf(this.miner) === 'shadow';
	}

	/** The members that can do the role. A prover must reach every sector that the others serve. */
	workingMembers(role: Role): readonly Member[] {
		return this.members(role).filter(
			(member) => this.canPerform(member, role) && (role !== 'prover' || this.#reachesSectors(member)),
		);
	}

	canPerform(member: Member, role: Role): boolean {
		if (member.state !== 'up' || this.isAbsent(member, role)) return false;
		return this.roleChecks(member, role).every((check) => this.#canCountOn(check, member));
	}

	/** True if the absence takes away the member, or a full node that it needs for the role. */
	isAbsent(member: Member, role: Role): boolean {
		const { absence } = this;
		if (absence === NO_ABSENCE) return false;
		if (absence.members.includes(member)) return true;
		if (role !== 'chain' && role !== 'submitter') return false;
		return absence.withoutFullNode.includes(member) || (role === 'submitter' && this.#losesKey(member));
	}

	/** A second full node does not help a submitter whose key is only in the wallet of the first. */
	#losesKey(member: Member): boolean {
		const { fullNodes = [] } = signersOf(this).find((signer) => signer.member === member) ?? {};
		return fullNodes.length > 0 && fullNodes.every((url) => this.absence.includes(url, member));
	}

	/** A slot's timed proofs show that it works, so it counts before its first rehearsal. */
	hasWorkingSlot(member: Member, name = ''): boolean {
		return !isBroken(this.slotCheck(member, name));
	}

	/** The best kind of slot that works. A member without a profile is assumed to have one. */
	bestSlot(): 'ordinary' | 'reserve' | 'none' {
		const provers = this.workingMembers('prover');
		const hasAnyOf = (member: Member, slots: readonly Pick<Profile['slots'][number], 'name' | 'miners'>[]): boolean =>
			slots.some(({ name, miners }) => (miners?.includes(this.miner) ?? true) && this.hasWorkingSlot(member, name));
		if (provers.some((member) => member.profile === null || hasAnyOf(member, member.profile.slots))) return 'ordinary';
		const timedReserves = ({ profile }: Member): NonNullable<Profile['reserves']> =>
			profile?.reserves.filter(({ times }) => times.length > 0) ?? [];
		return provers.some((member) => hasAnyOf(member, timedReserves(member))) ? 'reserve' : 'none';
	}

	/**
	 * True if attached software has nowhere to send a deadline. We cannot time lotus-miner's own prover, so no plan may
	 * take its last adapter away. If that adapter is only broken, the verdict reports the fallback instead.
	 */
	lacksAdapter(): boolean {
		const isAbsent = ({ member }: { readonly member: Member }): boolean => this.absence.members.includes(member);
		return this.requesters().some(({ provesItself, adapters }) => {
			if (provesItself && !adapters.some(isAbsent)) return false;
			return adapters.every((adapter) => isAbsent(adapter) || isBroken(adapter.check));
		});
	}

	/** True if the prover's broken links cost no sectors beyond those that are lost to every prover. */
	#reachesSectors(prover: Member): boolean {
		const hasFailed = this.situation.outcomes(prover.id, this.miner).some(({ passed }) => passed === false);
		const isCut = this.faults('link').some(({ nodes }) => nodes.includes(prover.name));
		if (this.absence === NO_ABSENCE && !hasFailed && !isCut) return true;
		const links = this.linkChecks(prover);
		const lostToAll = links.filter(({ holder }) => !this.canPerform(holder, 'storage'));
		const lostToProver = links.filter(
			({ holder, check }) => !this.canPerform(holder, 'storage') || !this.#canCountOn(check, prover),
		);
		const sectorsBehind = (lost: typeof links): number => this.sectorsLostWith(lost.map(({ holder }) => holder));
		return sectorsBehind(lostToProver) === sectorsBehind(lostToAll);
	}

	#canCountOn(check: Check, { profile }: Member): boolean {
		if (isBroken(check)) return false;
		const mustPass = this.absence !== NO_ABSENCE && profile?.rehearsal.enabled === true;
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
		.filter((one) => one.code !== 'plan-does-not-fit' && groupIdOf(one) === one.id && endingOf(one) !== 'event')
		.map((cause) => groupHeadline(cause, incidents));
}

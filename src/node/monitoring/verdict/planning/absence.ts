/**
 * `maintenance` and `plan --lose` ask what would happen if something were switched off. An `Absence` lists all that
 * stops with it, so that the forecast can leave those parts out. This file builds one for a member's machine, for one
 * server, for all miner software and for all full nodes.
 *
 * Example: lotus-miner and its full node run beside the member main. Without main's machine, both are gone too, and so
 * is the chain role of each member that uses only that full node. Without main's node, they keep running.
 */
import { PosterError } from '../../../../domain/errors.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import type { Member } from '../../observations/members/members.ts';
import { type Loss, lostWithMachine, lostWithServer, type Server } from '../path/machine-loss.ts';
import { memoize } from '../path/memoize.ts';
import type { Situation } from '../path/situation.ts';
import { canStartSafely, machinesOf, softwareWithout } from '../software-machines.ts';

export interface Absence extends Pick<Loss, 'includes' | 'withoutFullNode' | 'unknown'> {
	/** The members whose nodes stop. There are several only if they share a machine. */
	readonly members: readonly Member[];
	/** Their disks stop too, and with them the other members' views of those. */
	readonly hasDisks: boolean;
	/** It is certain that the miner software can still read those disks. */
	readonly isRestart?: boolean;
	software(miner: ActorId): SoftwareLoss;
}

/** What the program that proves a miner loses. */
export interface SoftwareLoss {
	/** It is certain that none of its machines runs, and they can start again safely. Only then does it skip no sectors. */
	readonly isStopped: boolean;
	/** It loses at least one machine that makes WindowPoSt. */
	readonly losesProver: boolean;
	/** No machine is left to make WindowPoSt. */
	readonly losesAllProvers: boolean;
	readonly losesFullNode: boolean;
	/** The sectors that only the lost machines serve to the others. */
	readonly skippedSectors: number;
	/** Sentences about what we cannot see of the program. */
	readonly unknown: readonly string[];
}

export const NO_LOSS: SoftwareLoss = {
	isStopped: false,
	losesProver: false,
	losesAllProvers: false,
	losesFullNode: false,
	skippedSectors: 0,
	unknown: [],
};

/** The mesh as it is. The other absences start from this one. */
export const NO_ABSENCE: Absence = {
	members: [],
	hasDisks: false,
	withoutFullNode: [],
	unknown: [],
	includes: () => false,
	software: () => NO_LOSS,
};

export function allSoftware(situation: Situation): Absence {
	return { ...NO_ABSENCE, software: memoize((miner: ActorId) => totalLoss(situation, miner)) };
}

/**
 * All machines of the program stop. While it is off, it skips nothing. But some programs begin to prove before all
 * their storage is back (`canStartSafely`). Such a program is treated as if it kept running without that storage.
 */
function totalLoss(situation: Situation, miner: ActorId): SoftwareLoss {
	const loss = { ...NO_LOSS, isStopped: true, losesProver: true, losesAllProvers: true };
	if (canStartSafely(situation, miner)) return loss;
	return { ...loss, isStopped: false, skippedSectors: softwareWithout(situation, miner, () => true).skippedSectors };
}

export function allFullNodes({ members }: Situation): Absence {
	return { ...NO_ABSENCE, withoutFullNode: members, software: () => ({ ...NO_LOSS, losesFullNode: true }) };
}

/** A machine that the operator switches off stops its other members too. They report the same name and addresses. */
export function wholeMachineOf(situation: Situation, member: Member): Absence {
	const addressesOf = ({ profile }: Member): string => profile?.machine?.addresses.join() ?? '';
	const own = addressesOf(member);
	const others = situation.members.filter((other) => other !== member && own !== '' && addressesOf(other) === own);
	return machineOf(situation, member, others);
}

export function machineOf(situation: Situation, member: Member, others: readonly Member[] = []): Absence {
	const loss = lostWithMachine(situation, member, others);
	return { ...absenceOf(situation, loss), members: [member, ...others], hasDisks: true };
}

/** A full node or a machine of the miner software, as `HOST` or `HOST:PORT`. */
export function serverAt(situation: Situation, address: string, namedBy?: Member): Absence {
	return absenceOf(situation, lostWithServer(situation, address, namedBy));
}

/** `loss` says which servers stop. This adds what that means for the proofs of each miner's software. */
function absenceOf(situation: Situation, loss: Loss): Absence {
	const isLost = ({ address, namedBy }: Server): boolean => loss.includes(address, namedBy);
	const software = memoize((miner: ActorId): SoftwareLoss => {
		const { losesAllMachines: isStopped, mayLoseAllMachines, losesFullNode, machines } = loss.software(miner);
		if (isStopped && !canStartSafely(situation, miner)) return { ...totalLoss(situation, miner), losesFullNode };
		// The configs say only which machines are lost. If a member has probed those, we also know what each one does.
		const fromConfigs = { ...NO_LOSS, isStopped, losesAllProvers: mayLoseAllMachines, losesFullNode };
		const lostAndProbed = machinesOf(situation, miner).filter(isLost);
		// Without a probe, we assume that every lost machine proves.
		if (lostAndProbed.length === 0) return { ...fromConfigs, losesProver: machines.length > 0 };
		const { canProve, skippedSectors, unknown } = softwareWithout(situation, miner, isLost);
		const losesAllProvers = mayLoseAllMachines || !canProve;
		const losesProver = losesAllProvers || lostAndProbed.some(({ proves }) => proves);
		return { ...fromConfigs, losesProver, losesAllProvers, skippedSectors, unknown };
	});
	return { ...NO_ABSENCE, ...loss, software };
}

export function findMember({ members }: Situation, wanted: string): Member {
	const member =
		members.find(({ id, name }) => id === wanted || name === wanted) ??
		members.find(({ name }) => name.toLowerCase() === wanted.trim().toLowerCase());
	if (member !== undefined) return member;
	throw new PosterError('member-unknown', `the roster has no member "${wanted}"`, {
		advice: '`poster-node nodes` lists the names.',
	});
}

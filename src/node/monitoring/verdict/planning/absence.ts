/**
 * `maintenance` and `plan --lose` ask what would happen if something were switched off: a member's machine, one server,
 * all miner software or all full nodes. Other parts often stop with it. An `Absence` lists them all, so that the
 * forecast can plan without them.
 *
 * Example: the member main shares its machine with lotus-miner and a full node. If that machine is switched off, the
 * absence has the member, lotus-miner and the full node. It also lists every other member that uses only that full
 * node, because such a member can no longer follow the chain.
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
	/** True if the disks of those members stop too. Other members that mount them then lose their sectors as well. */
	readonly hasDisks: boolean;
	/** True if only a node restarts. Its machine stays up, so the miner software can still read the disks. */
	readonly isRestart?: boolean;
	software(miner: ActorId): SoftwareLoss;
}

/** What an absence does to the miner software of one miner. */
export interface SoftwareLoss {
	/** The whole program stops, and can start again without skipping sectors. While it is off, it sends no proof. */
	readonly isStopped: boolean;
	/** It loses at least one machine that makes WindowPoSt. */
	readonly losesProver: boolean;
	/** No machine is left to make WindowPoSt. */
	readonly losesAllProvers: boolean;
	readonly losesFullNode: boolean;
	/** How many sectors it will skip, because only the lost machines can read them. */
	readonly skippedSectors: number;
	/** One sentence for each fact about the program that the mesh lacks. */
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
 * The loss when all machines of the miner software stop. A program that is off skips no sectors. But some programs begin
 * to prove before all their storage is back, and then skip those sectors (`canStartSafely`). To plan for that, we treat
 * such a program as if it kept running without that storage.
 */
function totalLoss(situation: Situation, miner: ActorId): SoftwareLoss {
	const loss = { ...NO_LOSS, isStopped: true, losesProver: true, losesAllProvers: true };
	if (canStartSafely(situation, miner)) return loss;
	return { ...loss, isStopped: false, skippedSectors: softwareWithout(situation, miner, () => true).skippedSectors };
}

export function allFullNodes({ members }: Situation): Absence {
	return { ...NO_ABSENCE, withoutFullNode: members, software: () => ({ ...NO_LOSS, losesFullNode: true }) };
}

/** The member's machine with all members that run on it. We recognize those by their equal host names and addresses. */
export function wholeMachineOf(situation: Situation, member: Member): Absence {
	const addressesOf = ({ profile }: Member): string => profile?.machine?.addresses.join() ?? '';
	const own = addressesOf(member);
	const others = situation.members.filter((other) => other !== member && own !== '' && addressesOf(other) === own);
	return machineOf(situation, member, others);
}

/** The member's machine. `others` are the further members that stop with it. */
export function machineOf(situation: Situation, member: Member, others: readonly Member[] = []): Absence {
	const loss = lostWithMachine(situation, member, others);
	return { ...absenceOf(situation, loss), members: [member, ...others], hasDisks: true };
}

/** A full node or a machine of the miner software, as `HOST` or `HOST:PORT`. */
export function serverAt(situation: Situation, address: string, namedBy?: Member): Absence {
	return absenceOf(situation, lostWithServer(situation, address, namedBy));
}

/** `loss` says which servers stop. This adds what that means for each miner's software. */
function absenceOf(situation: Situation, loss: Loss): Absence {
	return { ...NO_ABSENCE, ...loss, software: memoize((miner: ActorId) => softwareLossOf(situation, loss, miner)) };
}

/** The members' configs say which machines of the program are lost. Only a probe tells what each of them does. */
function softwareLossOf(situation: Situation, loss: Loss, miner: ActorId): SoftwareLoss {
	const { losesAllMachines: isStopped, mayLoseAllMachines, losesFullNode, machines } = loss.software(miner);
	if (isStopped && !canStartSafely(situation, miner)) return { ...totalLoss(situation, miner), losesFullNode };
	const fromConfigs = { ...NO_LOSS, isStopped, losesAllProvers: mayLoseAllMachines, losesFullNode };

	const isLost = ({ address, namedBy }: Server): boolean => loss.includes(address, namedBy);
	const lostAndProbed = machinesOf(situation, miner).filter(isLost);
	// Without a probe, we assume that every lost machine proves.
	if (lostAndProbed.length === 0) return { ...fromConfigs, losesProver: machines.length > 0 };

	const { canProve, skippedSectors, unknown } = softwareWithout(situation, miner, isLost);
	const losesAllProvers = mayLoseAllMachines || !canProve;
	const losesProver = losesAllProvers || lostAndProbed.some(({ proves }) => proves);
	return { ...fromConfigs, losesProver, losesAllProvers, skippedSectors, unknown };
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

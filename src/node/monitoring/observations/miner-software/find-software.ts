/**
 * Finds out whether lotus-miner, Curio or Damocles proves a miner, so that monitoring can apply that program's timing
 * and advice. The members' configs say so in two ways. A "written record" is an entry of [[miner_software]]. Other
 * sections only imply a program, as a Curio adapter does. `findSoftware` collects both as claims, and `programOf` picks
 * one.
 *
 * Invariant: the answer depends only on what the members publish, so a member without a record applies the same
 * program's rules as one that has it.
 *
 * Example: node-1 has a Curio adapter for any miner, and node-2 has a written record of a lotus-miner for f01000.
 * That miner gets lotus-miner, and the others get Curio. Once Lotus has DisableWindowPoSt set, f01000 gets Curio too.
 */
import { minerAddress } from '../../../../codec/chain/address.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import type { Diagnosis } from '../../../../domain/monitoring/alarms.ts';
import { UNKNOWN_SOFTWARE } from '../../../../domain/monitoring/setup.ts';
import { PROGRAM_KINDS, type ProgramKind } from '../../../../domain/program-kinds.ts';
import { isAssigned } from '../../../../domain/roster.ts';
import { anyPayer, lowBalance } from '../../../programs/common/payment.ts';
import type { Program } from '../../../programs/common/program.ts';
import { type ProgramSetup, type Setups, UNKNOWN_SETUP } from '../../../programs/common/setup.ts';
import { PROGRAMS } from '../../../programs/index.ts';
import type { Member } from '../members/members.ts';
import type { Profile } from '../members/profile.ts';

/** An adapter, and the member that runs it. */
export type Offer = NonNullable<Profile['adapters']>[number] & { readonly member: Member };

export interface ProvingSoftware {
	/** Undefined if no member knows the program. */
	readonly kind: ProgramKind | undefined;
	readonly program: Program;
	readonly setup: ProgramSetup;
	/** The program's adapters that take the miner's WindowPoSt. Without one, it proves by itself. */
	readonly offers: readonly Offer[];
}

/** A member's statement that a program proves these miners. Null means any miner. */
interface Claim {
	readonly program: ProgramKind;
	readonly miners: readonly number[] | null;
}

export function findSoftware(members: readonly Member[], setups: Setups, miner: ActorId): ProvingSoftware {
	// A written record names its miners, so it also counts on a member that does not work for them.
	const written = members.flatMap(({ profile }) => profile?.software ?? []);
	const assigned = members.filter((member) => isAssigned(member, miner));
	const claims = [...written, ...impliedClaims(assigned.flatMap(({ profile }) => profile ?? []))];
	const kind = programOf(claims, setups, miner);
	if (kind === undefined) return { kind, program: unknownProgram(miner), setup: UNKNOWN_SETUP, offers: [] };
	// An adapter's `caller` is the program that it serves. The adapters that name the miner come first.
	const offers = offersFor(members, setups, miner)
		.filter(({ caller, window }) => caller === kind && window)
		.sort((a, b) => Number(a.miners === null) - Number(b.miners === null));
	return { kind, program: PROGRAMS[kind], setup: setups(kind, miner), offers };
}

/** The epochs from a challenge until the program starts on the deadline. */
export function startEpochsOf({ program, setup }: ProvingSoftware): number {
	return setup.startEpochs ?? program.startEpochs;
}

/**
 * The adapters that may get the miner's requests. Those of Curio and Damocles take requests for any miner, but a fleet
 * can run several programs. So such an adapter does not count if a written record gives the miner to another program,
 * unless that program's WindowPoSt is switched off.
 */
export function offersFor(members: readonly Member[], setups: Setups, miner: ActorId): Offer[] {
	const recorded = members
		.flatMap(({ profile }) => profile?.software ?? [])
		.filter(({ program, miners }) => miners.includes(miner) && !setups(program, miner).isOff)
		.map(({ program }) => program);
	const isForMiner = ({ caller, miners }: Omit<Offer, 'member'>): boolean => {
		if (miners !== null) return miners.includes(miner);
		return recorded.length === 0 || recorded.includes(caller);
	};
	const offersOf = (member: Member): Offer[] =>
		(member.profile?.adapters ?? []).filter(isForMiner).map((adapter) => ({ ...adapter, member }));
	return members.filter((member) => isAssigned(member, miner)).flatMap(offersOf);
}

/** What the other sections of these members' configs imply. */
export function impliedClaims(profiles: readonly Profile[]): Claim[] {
	const adapters = profiles.flatMap((profile) => profile.adapters).filter(({ window }) => window);
	const claims = adapters.map(({ caller, miners }): Claim => ({ program: caller, miners }));
	const pathLists = new Set(profiles.flatMap((profile) => profile.pathLists));
	for (const program of PROGRAM_KINDS) {
		const { ownPathList } = PROGRAMS[program];
		if (ownPathList !== undefined && pathLists.has(ownPathList)) claims.push({ program, miners: null });
	}
	return claims;
}

/**
 * A claim that names the miner beats one for any miner. A program whose WindowPoSt is switched off comes last,
 * because the miner has probably moved to another. Among equal claims, the first wins.
 */
export function programOf(claims: readonly Claim[], setups: Setups, miner: ActorId): ProgramKind | undefined {
	const rank = ({ program, miners }: Claim): number => {
		if (setups(program, miner).isOff) return 2;
		return miners === null ? 1 : 0;
	};
	const fitting = claims.filter(({ miners }) => miners?.includes(miner) ?? true);
	return fitting.sort((a, b) => rank(a) - rank(b))[0]?.program;
}

/** Undefined unless the program's WindowPoSt is known to be switched off. */
export function provingOff({ program: { name, off }, setup }: ProvingSoftware): Diagnosis | undefined {
	return off && setup.isOff ? { ...off, reason: `${name} will send no WindowPoSt. ${off.reason}` } : undefined;
}

/** A program that no record names. Its limits and its senders are unknown. */
function unknownProgram(miner: ActorId): Program {
	const advice = `Check that it runs, that its full node is in sync, and that its message is not stuck in the mpool. ${UNKNOWN_SOFTWARE}`;
	const name = `The system that proves ${minerAddress(miner)}`;
	return {
		name,
		servesMany: true,
		startEpochs: 1,
		askEpochs: Infinity,
		forgetsProofs: true,
		givesUpOn: [],
		callsOneAddress: false,
		choosesWorker: true,
		suppliesVanilla: 'never',
		partitionsPerMessage: 3,
		paymentFault: (payment) => lowBalance(name, payment, anyPayer(payment)),
		feeSetting: 'its fee limit',
		noRequestAdvice: () => advice,
		noMessageAdvice: advice,
	};
}

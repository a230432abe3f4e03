/** Finds the program that proves a miner. */
import { minerAddress } from '../../../../codec/chain/address.ts';
import type { Caller as Kind } from '../../../../compat/adapter-list.ts';
import type { Diagnosis } from '../../../../domain/alarms.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { isAssigned } from '../../../../domain/roster.ts';
import type { Member } from '../members/members.ts';
import type { Profile } from '../members/profile.ts';
import { curio } from './programs/curio.ts';
import { damocles } from './programs/damocles.ts';
import { lotus } from './programs/lotus.ts';
import { anyPayer, lowBalance } from './programs/payment.ts';
import type { Program } from './programs/program.ts';
import { type ProgramSetup, type Setups, UNKNOWN_SETUP } from './programs/setup.ts';

export const PROGRAMS: Readonly<Record<Kind, Program>> = { lotus, curio, damocles };

export type Offer = NonNullable<Profile['adapters']>[number] & { readonly member: Member };

export interface MinerCaller {
	readonly program: Program;
	readonly setup: ProgramSetup;
	/** The adapters that take the miner's WindowPoSt. The program's come first. */
	readonly offers: readonly Offer[];
}

/** An adapter that names the miner decides, unless its program is switched off, as after a move to another program. */
export function callerOf(members: readonly Member[], setups: Setups, miner: ActorId): MinerCaller {
	const rank = ({ caller, miners }: Offer): number => (setups(caller, miner).isOff ? 2 : Number(miners === null));
	const offers = members
		.filter((member) => isAssigned(member, miner))
		.flatMap((member) => (member.profile?.adapters ?? []).map((adapter) => ({ ...adapter, member })))
		.filter(({ window, miners }) => window && (miners?.includes(miner) ?? true))
		.sort((a, b) => rank(a) - rank(b));
	const kind = offers[0]?.caller;
	if (kind === undefined) return { program: unknownProgram(miner), setup: UNKNOWN_SETUP, offers };
	return { program: PROGRAMS[kind], setup: setups(kind, miner), offers };
}

/** Undefined unless the program's WindowPoSt is known to be switched off. */
export function provingOff({ program: { name, off }, setup }: MinerCaller): Diagnosis | undefined {
	return off && setup.isOff ? { ...off, reason: `${name} will send no WindowPoSt. ${off.reason}` } : undefined;
}

/** A system that proves without the mesh. Its limits and its senders are unknown. */
function unknownProgram(miner: ActorId): Program {
	const advice = 'Check that it runs, that its full node is in sync, and that its message is not stuck in the mpool.';
	const name = `The system that proves ${minerAddress(miner)}`;
	return {
		name,
		servesMany: true,
		startEpochs: 1,
		askEpochs: Infinity,
		givesUpOn: [],
		callsOneAddress: false,
		choosesWorker: true,
		suppliesVanilla: 'never',
		paymentFault: (payment) => lowBalance(name, payment, anyPayer(payment)),
		feeSetting: 'its fee limit',
		asking: () => advice,
		sending: advice,
	};
}

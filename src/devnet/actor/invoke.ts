/** Dispatches a message to the miner actor: decodes the parameters, runs the method and reports its gas class. */
import {
	decodeDeclarations,
	decodeDisputeWindowedPoSt,
	decodeSubmitWindowedPoSt,
	minerMethod,
} from '../../codec/chain/miner-params.ts';
import { type Bitfield, unionOf } from '../../domain/bitfield.ts';
import type { Message } from '../../domain/chain/message.ts';
import { isPosterError } from '../../domain/errors.ts';
import { Abort, ensureArgument, exitCode } from './abort.ts';
import type { CallContext } from './context.ts';
import { declareFaults, declareFaultsRecovered } from './declare.ts';
import { disputeWindowedPost, VALID_POST } from './dispute.ts';
import type { ChainEvent } from './events.ts';
import type { GasClass, SectorWork } from './gas.ts';
import { findSector } from './sector-table.ts';
import { type Account, type Miner, type StateTree, withAccount, withMiner } from './state.ts';
import { submitWindowedPost } from './submit-post.ts';

export interface Invoked {
	readonly world: StateTree;
	readonly gas: GasClass;
	readonly sectors?: SectorWork;
}

const METHOD_SEND = 0;

/** Method `message.method` of the miner; throws `Abort`. */
export async function invokeMiner(
	context: CallContext,
	world: StateTree,
	miner: Miner,
	message: Message,
): Promise<Invoked> {
	switch (message.method) {
		case METHOD_SEND:
			return { world, gas: 'send' };
		case minerMethod.submitWindowedPoSt: {
			const submitted = await submitWindowedPost(context, miner, decoded(decodeSubmitWindowedPoSt, message));
			const sectors = sectorWork(miner, submitted.miner);
			const gas = submitted.verified ? 'post-verified' : 'post-recorded';
			return { world: withMiner(world, submitted.miner), gas, sectors };
		}
		case minerMethod.declareFaults: {
			const declared = declareFaults(context, miner, decoded(decodeDeclarations, message));
			return {
				world: withMiner(world, declared),
				gas: 'declare-faults',
				sectors: sectorWork(miner, declared),
			};
		}
		case minerMethod.declareFaultsRecovered: {
			const declared = declareFaultsRecovered(context, miner, decoded(decodeDeclarations, message));
			const sectors = sectorWork(miner, declared.miner);
			return { world: burn(withMiner(world, declared.miner), declared.burnt), gas: 'declare-recovered', sectors };
		}
		case minerMethod.disputeWindowedPoSt: {
			const disputed = await disputeWindowedPost(context, miner, decoded(decodeDisputeWindowedPoSt, message));
			const burnt = burn(withMiner(world, disputed.miner), disputed.burnt);
			const caller = burnt.accounts.get(context.caller) as Account;
			const rewarded = withAccount(burnt, { ...caller, balance: caller.balance + disputed.reward });
			return { world: rewarded, gas: 'dispute' };
		}
		default:
			throw invalidMethod(message);
	}
}

export function invalidMethod({ method }: Message): Abort {
	return new Abort(exitCode.unhandledMessage, `invalid method: ${method}`);
}

/** The event for a submission, recovery or dispute. Undefined for other methods and undecodable parameters. */
export function eventOf(miner: Miner, message: Message, failure: Abort | undefined): ChainEvent | undefined {
	try {
		if (message.method === minerMethod.submitWindowedPoSt) {
			const { deadline, partitions } = decodeSubmitWindowedPoSt(message.params);
			return {
				kind: 'post',
				miner: miner.id,
				periodStart: miner.periodStart,
				deadline,
				partitions: partitions.map(({ index }) => index),
				exitCode: failure?.exitCode ?? exitCode.ok,
			};
		}
		if (message.method === minerMethod.declareFaultsRecovered) {
			const isNew = decodeDeclarations(message.params).every(({ deadline, partition, sectors }) => {
				const before = miner.deadlines[deadline]?.partitions[partition];
				return before !== undefined && sectors.isSubsetOf(before.faults.subtract(before.recoveries));
			});
			if (failure !== undefined) return { kind: 'recovery', outcome: 'failed' };
			return { kind: 'recovery', outcome: isNew ? 'declared' : 'repeated' };
		}
		if (message.method === minerMethod.disputeWindowedPoSt) {
			// This throws for undecodable parameters.
			decodeDisputeWindowedPoSt(message.params);
			// The outcome is the miner's: it has lost if the dispute succeeds.
			const ifFailed = failure?.message === VALID_POST ? 'survived' : 'refused';
			return { kind: 'dispute', outcome: failure === undefined ? 'lost' : ifFailed };
		}
		return undefined;
	} catch (error) {
		if (isPosterError(error)) return undefined;
		throw error;
	}
}

function burn(world: StateTree, amount: bigint): StateTree {
	return { ...world, burnt: world.burnt + amount };
}

/** The actor validates bitfields while it decodes, so a bad one fails before any other check. */
function decoded<T>(decode: (bytes: Uint8Array) => T, { params }: Message): T {
	ensureArgument(params.length > 0, 'method expects arguments');
	try {
		return decode(params);
	} catch (error) {
		if (!isPosterError(error)) throw error;
		const reason = error.message.endsWith('not minimally encoded') ? 'bitfield not minimally encoded' : error.message;
		throw new Abort(exitCode.serialization, `Serialization error for Cbor protocol: Msg(${JSON.stringify(reason)})`);
	}
}

const EPOCHS_PER_DAY = 2_880;

/** Compares the partitions that a call has replaced with their earlier state. */
function sectorWork(before: Miner, after: Miner): SectorWork {
	const changed = after.deadlines.flatMap(({ partitions }, deadline) =>
		partitions.flatMap((updated, index) => {
			const old = before.deadlines[deadline]?.partitions[index] ?? updated;
			return old === updated ? [] : { old, updated };
		}),
	);
	const added = (set: 'faults' | 'recoveries'): Bitfield =>
		unionOf(changed.map(({ old, updated }) => updated[set].subtract(old[set])));
	const removed = (set: 'faults' | 'recoveries'): Bitfield =>
		unionOf(changed.map(({ old, updated }) => old[set].subtract(updated[set])));
	const recovered = removed('faults');
	return {
		sectors: unionOf(changed.map(({ updated }) => updated.sectors)),
		faults: added('faults'),
		marked: added('recoveries').union(removed('recoveries').subtract(recovered)),
		recovered,
		dayOf: (sector) => Math.floor((findSector(after.sectors, sector)?.expiration ?? 0) / EPOCHS_PER_DAY),
	};
}

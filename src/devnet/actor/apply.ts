/**
 * Applies one message to the state: nonce, value, the call itself, gas and fees. A call that fails changes nothing but
 * the sender's nonce and balance. Source: ref-fvm `executor/default.rs`.
 */
import { parseAddress } from '../../codec/chain/address.ts';
import { min } from '../../domain/chain/fees.ts';
import type { Message } from '../../domain/chain/message.ts';
import { assert } from '../../domain/errors.ts';
import { type ActorId, actorId } from '../../domain/ids.ts';
import { effectivePremium } from '../chain/base-fee.ts';
import { Abort, exitCode, exitName } from './abort.ts';
import type { CallContext } from './context.ts';
import type { ChainEvent } from './events.ts';
import { gasOf, overestimationGas } from './gas.ts';
import { eventOf, type Invoked, invalidMethod, invokeMiner } from './invoke.ts';
import { fil } from './monies.ts';
import { type Account, type Miner, type StateTree, withAccount, withMiner } from './state.ts';

export interface Receipt {
	readonly exitCode: number;
	readonly gasUsed: number;
}

export interface Applied {
	readonly world: StateTree;
	readonly receipt: Receipt;
	/** The VM's error text, or undefined for exit code 0. */
	readonly error: string | undefined;
	readonly event: ChainEvent | undefined;
}

/** Only an included message has a `baseFee`. A simulated call pays no fees. */
export async function applyMessage(
	context: Omit<CallContext, 'caller'>,
	world: StateTree,
	message: Message,
	baseFee?: bigint,
): Promise<Applied> {
	const sender = resolve(world, message.from);
	assert(sender !== undefined, 'the sender was checked before');
	const withNonceUsed = withAccount(world, { ...sender, nonce: message.nonce + 1 });
	const outcome = await runCall({ ...context, caller: sender.id }, withNonceUsed, message);
	const gas = gasOf(outcome.gas, message, outcome.sectors);
	const outOfGas = baseFee !== undefined && gas > message.gasLimit;
	const failure = outOfGas ? new Abort(exitCode.outOfGas, 'out of gas') : outcome.failure;
	const receipt = { exitCode: failure?.exitCode ?? exitCode.ok, gasUsed: outOfGas ? message.gasLimit : gas };
	const miner = findMiner(world, message.to);
	return {
		world: chargeFees(failure === undefined ? outcome.world : withNonceUsed, sender.id, message, receipt, baseFee),
		receipt,
		error: failure === undefined ? undefined : backtrace(message, failure),
		event: miner && eventOf(miner, message, failure),
	};
}

/** Resolves an f0, f1 or f3 address to its account. */
export function resolve(world: StateTree, address: string): Account | undefined {
	const id = resolveId(world, address);
	return id === undefined ? undefined : world.accounts.get(id);
}

export function findMiner(world: StateTree, address: string): Miner | undefined {
	const id = resolveId(world, address);
	return id === undefined ? undefined : world.miners.get(id);
}

/** Resolves an address to an actor ID. Does not check that an f0 address exists. */
export function resolveId(world: StateTree, address: string): ActorId | undefined {
	return address.startsWith('f0') ? actorId(Number(address.slice(2))) : world.idOfKey.get(address);
}

async function runCall(
	context: CallContext,
	world: StateTree,
	message: Message,
): Promise<Invoked & { readonly failure?: Abort }> {
	try {
		const funded = transfer(world, context.caller, message);
		const miner = findMiner(funded, message.to);
		if (miner !== undefined) return await invokeMiner(context, funded, miner, message);
		if (message.method !== 0) throw invalidMethod(message);
		return { world: funded, gas: 'send' };
	} catch (error) {
		if (error instanceof Abort) return { world, gas: 'refused', failure: error };
		throw error;
	}
}

/** Transfers the value. Creates an account for a new key address. */
function transfer(world: StateTree, from: ActorId, { to, value }: Message): StateTree {
	const sender = world.accounts.get(from) as Account;
	if (value > sender.balance) {
		throw new Abort(
			exitCode.insufficientFunds,
			'',
			`send::send -- sender does not have funds to transfer (balance ${fil(sender.balance)}, transfer ${fil(value)}) (5: insufficient funds)`,
		);
	}
	const debited = withAccount(world, { ...sender, balance: sender.balance - value });
	const id = resolveId(debited, to) ?? nextId(debited);
	const miner = debited.miners.get(id);
	if (miner !== undefined) return withMiner(debited, { ...miner, balance: miner.balance + value });
	const account = debited.accounts.get(id);
	if (account !== undefined) return withAccount(debited, { ...account, balance: account.balance + value });
	const { protocol } = parseAddress(to);
	if (protocol !== 1 && protocol !== 3) throw new Abort(exitCode.notFound, `actor ${to} not found`);
	return withAccount(debited, { id, key: to, nonce: 0, balance: value });
}

function nextId({ accounts, miners }: StateTree): ActorId {
	return actorId(Math.max(...accounts.keys(), ...miners.keys()) + 1);
}

/** Burns the base fee of the gas used and of the overestimation, and pays the premium of the gas limit. */
function chargeFees(
	world: StateTree,
	sender: ActorId,
	message: Message,
	{ gasUsed }: Receipt,
	baseFee: bigint | undefined,
): StateTree {
	if (baseFee === undefined) return world;
	const account = world.accounts.get(sender) as Account;
	const burntGas = BigInt(gasUsed) + overestimationGas(BigInt(gasUsed), BigInt(message.gasLimit));
	const burnt = min(baseFee, message.gasFeeCap) * burntGas;
	const tip = effectivePremium(message, baseFee) * BigInt(message.gasLimit);
	const balance = account.balance - min(account.balance, burnt + tip);
	return { ...withAccount(world, { ...account, balance }), burnt: world.burnt + burnt };
}

function backtrace(message: Message, failure: Abort): string {
	const frame =
		failure.message === ''
			? ''
			: `00: ${message.to} (method ${message.method}) -- ${failure.message} (${failure.exitCode})\n`;
	const causedBy = failure.causedBy === undefined ? '' : `--> caused by: ${failure.causedBy}\n`;
	return `message execution failed (exit=[${exitName(failure.exitCode)}], vm error=[message failed with backtrace:\n${frame}${causedBy} (RetCode=${failure.exitCode})])`;
}

/** State changes that stand in for the actor methods that the embedded chain does not implement. */
import type { Bitfield } from '../../domain/bitfield.ts';
import { RpcError } from '../rpc-error.ts';
import { findMiner, resolve } from './apply.ts';
import { addFaults, terminate } from './partition.ts';
import {
	type Account,
	type Miner,
	type Partition,
	type StateTree,
	withAccount,
	withMiner,
	withWorker,
} from './state.ts';

/** Throws `RpcError` if it names an unknown actor. */
export type Amendment = (world: StateTree) => StateTree;

export function terminateSectors(miner: string, sectors: Bitfield): Amendment {
	return amendPartitions(miner, (partition) => terminate(partition, sectors));
}

export function faultSectors(miner: string, sectors: Bitfield): Amendment {
	return amendPartitions(miner, (partition) => addFaults(partition, sectors));
}

/** Also empties the miner's balance, from which cron would repay the debt. */
export function setFeeDebt(miner: string, feeDebt: bigint): Amendment {
	return (world) => withMiner(world, { ...minerAt(world, miner), feeDebt, balance: 0n });
}

/** Sets the balance of an account or a miner. */
export function setBalance(address: string, balance: bigint): Amendment {
	return (world) => {
		const account = resolve(world, address);
		return account === undefined
			? withMiner(world, { ...minerAt(world, address), balance })
			: withAccount(world, { ...account, balance });
	};
}

/** With `effectiveAt`, the control addresses change at once and the worker change is pending until that epoch. */
export function setAddresses(
	miner: string,
	worker: string,
	control: readonly string[],
	effectiveAt?: number,
): Amendment {
	return (world) => {
		const { id } = accountAt(world, worker);
		const changed = { ...minerAt(world, miner), control: control.map((address) => accountAt(world, address).id) };
		if (effectiveAt === undefined) return withMiner(world, withWorker(changed, id));
		return withMiner(world, { ...changed, pendingWorker: { id, effectiveAt } });
	};
}

function amendPartitions(address: string, change: (partition: Partition) => Partition): Amendment {
	return (world) => {
		const miner = minerAt(world, address);
		const deadlines = miner.deadlines.map((deadline) => ({ ...deadline, partitions: deadline.partitions.map(change) }));
		return withMiner(world, { ...miner, deadlines });
	};
}

function minerAt(world: StateTree, address: string): Miner {
	const miner = findMiner(world, address);
	if (miner === undefined) throw new RpcError(`miner ${address} not found`);
	return miner;
}

function accountAt(world: StateTree, address: string): Account {
	const account = resolve(world, address);
	if (account === undefined) throw new RpcError(`account ${address} not found`);
	return account;
}

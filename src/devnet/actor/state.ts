/**
 * The state tree of accounts and miners. It is immutable with structural sharing, so rolling back a message and keeping
 * a state per tipset are cheap.
 */
import { Bitfield } from '../../domain/bitfield.ts';
import type { ActorId } from '../../domain/ids.ts';
import type { PoStProofType } from '../../domain/proofs/proof.ts';
import type { SectorTable } from './sector-table.ts';

export interface Account {
	readonly id: ActorId;
	/** f1 or f3 address. */
	readonly key: string;
	readonly nonce: number;
	readonly balance: bigint;
}

export interface Partition {
	readonly sectors: Bitfield;
	readonly faults: Bitfield;
	/** Faulty sectors that were declared recovered. */
	readonly recoveries: Bitfield;
	/** Terminated and expired sectors. They stay in `sectors`, as they do until a partition is compacted. */
	readonly terminated: Bitfield;
}

/** An optimistically accepted proof. */
export interface RecordedPost {
	readonly partitions: Bitfield;
	readonly proof: Uint8Array;
}

export interface Deadline {
	readonly partitions: readonly Partition[];
	/** Partitions proven since the deadline opened. Emptied at close. */
	readonly posted: Bitfield;
	readonly proofs: readonly RecordedPost[];
	/** Snapshot of the last close, for disputes. A successfully disputed proof is `undefined`. */
	readonly closed: {
		readonly partitions: readonly Partition[];
		readonly proofs: readonly (RecordedPost | undefined)[];
	};
}

export interface Miner {
	readonly id: ActorId;
	readonly owner: ActorId;
	readonly worker: ActorId;
	/** Takes effect when a deadline's last epoch is `effectiveAt` or later. */
	readonly pendingWorker?: { readonly id: ActorId; readonly effectiveAt: number } | undefined;
	readonly control: readonly ActorId[];
	readonly proofType: PoStProofType;
	readonly sectorSize: number;
	readonly partitionSectors: number;
	/** Fixed at genesis. */
	readonly sectors: SectorTable;
	/** Sectors by expiration epoch. Other sectors never expire. */
	readonly expirations: ReadonlyMap<number, Bitfield>;
	readonly deadlines: readonly Deadline[];
	/** The start of the current proving period, and the deadline that cron closes next. */
	readonly periodStart: number;
	readonly currentDeadline: number;
	readonly balance: bigint;
	readonly feeDebt: bigint;
}

export interface StateTree {
	readonly accounts: ReadonlyMap<ActorId, Account>;
	readonly idOfKey: ReadonlyMap<string, ActorId>;
	readonly miners: ReadonlyMap<ActorId, Miner>;
	/** attoFIL burnt by fees and penalties. */
	readonly burnt: bigint;
}

export const emptyDeadline: Deadline = {
	partitions: [],
	posted: Bitfield.empty,
	proofs: [],
	closed: { partitions: [], proofs: [] },
};

export function liveSectors({ sectors, terminated }: Partition): Bitfield {
	return sectors.subtract(terminated);
}

export function activeSectors(partition: Partition): Bitfield {
	return liveSectors(partition).subtract(partition.faults);
}

/** Sectors of a miner that count for power. */
export function powerSectors(miner: Miner): number {
	return miner.deadlines.reduce(
		(sum, { partitions }) => sum + partitions.reduce((count, partition) => count + activeSectors(partition).size, 0),
		0,
	);
}

export function rawPower(miner: Miner): bigint {
	return BigInt(powerSectors(miner)) * BigInt(miner.sectorSize);
}

export function withDeadline(miner: Miner, index: number, deadline: Deadline): Miner {
	return { ...miner, deadlines: miner.deadlines.with(index, deadline) };
}

/** The worker also becomes the owner, so that the previous worker loses control. */
export function withWorker(miner: Miner, worker: ActorId): Miner {
	return { ...miner, owner: worker, worker, pendingWorker: undefined };
}

export function withAccount(world: StateTree, account: Account): StateTree {
	return {
		...world,
		accounts: new Map(world.accounts).set(account.id, account),
		idOfKey: world.idOfKey.has(account.key) ? world.idOfKey : new Map(world.idOfKey).set(account.key, account.id),
	};
}

export function withMiner(world: StateTree, miner: Miner): StateTree {
	return { ...world, miners: new Map(world.miners).set(miner.id, miner) };
}

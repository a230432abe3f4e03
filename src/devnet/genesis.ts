/** Builds the genesis state: funded accounts, and miners with their sectors assigned to partitions. */

import { commROfSealedCid, sealedCidOfCommR } from '../codec/chain/cid.ts';
import { Bitfield, unionOf } from '../domain/bitfield.ts';
import { PosterError } from '../domain/errors.ts';
import { type ActorId, actorId, cidText, type Hex32, sectorNumber } from '../domain/ids.ts';
import { isWindowProofType, type PoStProofType, proofShape } from '../domain/proofs/proof.ts';
import { addFaults } from './actor/partition.ts';
import type { SectorRange, SectorTable } from './actor/sector-table.ts';
import {
	type Account,
	type Deadline,
	emptyDeadline,
	type Miner,
	type Partition,
	type StateTree,
} from './actor/state.ts';
import { assignedPeriodOffset, periodStartOf } from './deadlines.ts';
import { type Key, type KeyType, keyFromSeed, keyOf } from './keys.ts';
import { type Policy, provingPeriod } from './policy.ts';

/** Sectors per genesis miner. */
export const DEVNET_SECTORS = 5_000_000;

export interface GenesisSector {
	readonly number: number;
	/** Makes this entry a range of consecutive, otherwise identical sectors that starts at `number`. Default 1. */
	readonly count?: number;
	/** Replica commitment. Set either this or `sealedCid`. */
	readonly commR?: Hex32;
	readonly sealedCid?: string;
	/** RegisteredSealProof, e.g. 5 = StackedDRG2KiBV1_1. */
	readonly sealProof: number;
	/** True when the sector was updated (Snap): its SectorKeyCID is set. */
	readonly updated?: boolean;
	/** When the sector was activated, or updated if `updated` is set. Default 0. */
	readonly replicaEpoch?: number;
	/** By default, whole partitions are assigned to deadlines round-robin. */
	readonly deadline?: number;
	readonly faulty?: boolean;
	/** The sector expires at the first close of its deadline from this epoch on. Default: never. */
	readonly expiration?: number;
}

export interface GenesisKey {
	readonly type: KeyType;
	/** 32 bytes, as in a Lotus KeyInfo. Default: derived from the seed and the miner. */
	readonly privateKey?: Uint8Array;
}

export interface GenesisMiner {
	/** At least 1000. */
	readonly id: number;
	/** WindowPoSt proof type (10 to 14). It determines the sector size and the partition size. */
	readonly proofType: PoStProofType;
	/** Overrides the partition size. Partitions larger than the proof type allows cannot be verified. */
	readonly partitionSectors?: number;
	readonly sectors: readonly GenesisSector[];
	/** Owner and worker. Default: a secp256k1 key from the seed. */
	readonly workerKey?: GenesisKey;
	/** Keys of the control addresses. */
	readonly controlKeys?: readonly GenesisKey[];
	/** Epoch modulo the proving period at which the miner's periods start. Default: as the chain assigns it. */
	readonly periodOffset?: number;
	/** attoFIL of each of the miner's keys. Default 10,000 FIL. */
	readonly accountBalance?: bigint;
	/** attoFIL of the miner actor, which pays fees. Default 100 FIL. */
	readonly balance?: bigint;
}

export interface Genesis {
	readonly world: StateTree;
	readonly keys: readonly Key[];
	/** The worker key of each miner. */
	readonly workers: ReadonlyMap<ActorId, Key>;
	/** A funded account that belongs to no miner, for disputes and plain sends. */
	readonly faucet: Key;
}

const FIL = 10n ** 18n;
const FIRST_ACCOUNT = 100;
const FIRST_MINER = 1000;

/** Throws `devnet-genesis`. */
export function makeGenesis(
	options: { readonly seed: string; readonly policy: Policy; readonly startEpoch: number },
	miners: readonly GenesisMiner[],
): Genesis {
	const accounts = new Map<ActorId, Account>();
	const idOfKey = new Map<string, ActorId>();
	const keys: Key[] = [];
	const open = (key: Key, balance: bigint): ActorId => {
		const known = idOfKey.get(key.address);
		if (known !== undefined) return known;
		const id = actorId(FIRST_ACCOUNT + accounts.size);
		accounts.set(id, { id, key: key.address, nonce: 0, balance });
		idOfKey.set(key.address, id);
		keys.push(key);
		return id;
	};
	const faucet = keyFromSeed(options.seed, 'faucet', 'secp256k1');
	open(faucet, 1_000_000n * FIL);
	const states = new Map<ActorId, Miner>();
	const workers = new Map<ActorId, Key>();
	for (const miner of miners) {
		check(
			miner.id >= FIRST_MINER && Number.isSafeInteger(miner.id),
			`miner id must be at least ${FIRST_MINER}, got ${miner.id}`,
		);
		check(!states.has(actorId(miner.id)), `miner f0${miner.id} is given twice`);
		const balance = miner.accountBalance ?? 10_000n * FIL;
		const worker = genesisKey(options.seed, `f0${miner.id}/worker`, miner.workerKey);
		const workerId = open(worker, balance);
		const control = (miner.controlKeys ?? []).map((key, i) =>
			open(genesisKey(options.seed, `f0${miner.id}/control/${i}`, key), balance),
		);
		workers.set(actorId(miner.id), worker);
		states.set(actorId(miner.id), genesisMiner(options, miner, workerId, control));
	}
	check(accounts.size <= FIRST_MINER - FIRST_ACCOUNT, `too many keys: the limit is ${FIRST_MINER - FIRST_ACCOUNT}`);
	return { world: { accounts, idOfKey, miners: states, burnt: 0n }, keys, workers, faucet };
}

function genesisKey(seed: string, name: string, key: GenesisKey | undefined): Key {
	const type = key?.type ?? 'secp256k1';
	return key?.privateKey === undefined ? keyFromSeed(seed, name, type) : keyOf(type, key.privateKey);
}

function genesisMiner(
	{ policy, startEpoch }: { readonly policy: Policy; readonly startEpoch: number },
	miner: GenesisMiner,
	worker: ActorId,
	control: readonly ActorId[],
): Miner {
	const id = actorId(miner.id);
	check(isWindowProofType(miner.proofType), `proof type ${miner.proofType} is not a WindowPoSt type (10 to 14)`);
	const shape = proofShape(miner.proofType);
	const offset = miner.periodOffset ?? assignedPeriodOffset(policy, id, startEpoch);
	check(
		Number.isSafeInteger(offset) && offset >= 0 && offset < provingPeriod(policy),
		`period offset ${offset} is outside the proving period`,
	);
	const periodStart = periodStartOf(policy, offset, startEpoch);
	const partitionSectors = miner.partitionSectors ?? shape.partitionSectors;
	check(Number.isSafeInteger(partitionSectors) && partitionSectors >= 1, `invalid partition size ${partitionSectors}`);
	return {
		id,
		owner: worker,
		worker,
		control,
		proofType: miner.proofType,
		sectorSize: shape.sectorSize,
		partitionSectors,
		sectors: sectorTable(miner),
		expirations: expirationsOf(miner),
		deadlines: assignDeadlines(policy, miner, partitionSectors),
		periodStart,
		currentDeadline: Math.floor((startEpoch - periodStart) / policy.challengeWindow),
		balance: miner.balance ?? 100n * FIL,
		feeDebt: 0n,
	};
}

function sectorTable({ id, sectors }: GenesisMiner): SectorTable {
	const table = sectors.map(sectorRange).sort((a, b) => a.first.number - b.first.number);
	let end = 0;
	let total = 0;
	for (const { first, count } of table) {
		check(first.number >= end, `sector ${first.number} of f0${id} is given twice`);
		end = first.number + count;
		total += count;
	}
	check(total <= DEVNET_SECTORS, `f0${id} has ${total} sectors; the limit is ${DEVNET_SECTORS}`);
	return table;
}

function expirationsOf({ sectors }: GenesisMiner): ReadonlyMap<number, Bitfield> {
	const groups = [...Map.groupBy(sectors, ({ expiration }) => expiration)];
	return new Map(groups.flatMap(([epoch, group]) => (epoch === undefined ? [] : [[epoch, numbersOf(group)]])));
}

function numbersOf(sectors: readonly GenesisSector[]): Bitfield {
	return unionOf(sectors.map(({ number, count = 1 }) => Bitfield.ofBounds([number, number + count])));
}

/** The expiration that a sector shows if the genesis gives it none. It never takes effect. */
const FAR_EXPIRATION = 3_675_033;

function sectorRange(sector: GenesisSector): SectorRange {
	const { count = 1, commR, sealProof, updated = false, replicaEpoch = 0, expiration = FAR_EXPIRATION } = sector;
	const number = sectorNumber(sector.number);
	check(Number.isSafeInteger(number) && number >= 0, `invalid sector number ${number}`);
	check(count >= 1 && Number.isSafeInteger(number + count), `sector ${number}: invalid count ${count}`);
	check(
		(commR === undefined) !== (sector.sealedCid === undefined),
		`sector ${number}: set exactly one of commR and sealedCid`,
	);
	const sealedCid = commR === undefined ? cidText(sector.sealedCid ?? '') : sealedCidOfCommR(commR);
	return {
		first: { number, sealProof, sealedCid, commR: commROfSealedCid(sealedCid), updated, replicaEpoch, expiration },
		count,
	};
}

/** Assigns sectors in the given order, filling each partition before starting the next. */
function assignDeadlines(policy: Policy, { sectors }: GenesisMiner, partitionSectors: number): readonly Deadline[] {
	const numbers = new Map<number, number[]>();
	let position = 0;
	for (const { number, count = 1, deadline } of sectors) {
		check(
			deadline === undefined || (Number.isSafeInteger(deadline) && deadline >= 0 && deadline < policy.periodDeadlines),
			`sector ${number}: deadline must be 0 to ${policy.periodDeadlines - 1}, got ${deadline}`,
		);
		for (let i = 0; i < count; i++, position++) {
			const index = deadline ?? Math.floor(position / partitionSectors) % policy.periodDeadlines;
			numbers.getOrInsert(index, []).push(number + i);
		}
	}
	const faults = numbersOf(sectors.filter(({ faulty }) => faulty));
	return Array.from({ length: policy.periodDeadlines }, (_, index) => ({
		...emptyDeadline,
		partitions: partitionsOf(numbers.get(index) ?? [], partitionSectors).map((partition) =>
			addFaults(partition, faults),
		),
	}));
}

function partitionsOf(numbers: readonly number[], partitionSectors: number): readonly Partition[] {
	return Array.from({ length: Math.ceil(numbers.length / partitionSectors) }, (_, i) => ({
		sectors: Bitfield.of(numbers.slice(i * partitionSectors, (i + 1) * partitionSectors)),
		faults: Bitfield.empty,
		recoveries: Bitfield.empty,
		terminated: Bitfield.empty,
	}));
}

function check(condition: boolean, message: string): asserts condition {
	if (!condition) throw new PosterError('devnet-genesis', message, { advice: 'Correct `miners` in the genesis file.' });
}

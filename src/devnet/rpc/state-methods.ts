/** RPC methods for account and miner state. As in Lotus, they read the tipset's parent state. */
import { hexToBytes } from '@noble/hashes/utils.js';
import { encodeCbor } from '../../codec/cbor.ts';
import { addressBytes, parseAddress } from '../../codec/chain/address.ts';
import { cidToJson } from '../../codec/chain/lotus-json.ts';
import { deadlineInfoToJson, partitionToJson } from '../../codec/chain/lotus-json-state.ts';
import { bitfieldToJson } from '../../codec/chain/rle-plus.ts';
import { writeBytes } from '../../codec/json-read.ts';
import { type Bitfield, unionOf } from '../../domain/bitfield.ts';
import { cidText } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { findMiner } from '../actor/apply.ts';
import { StateBlocks } from '../actor/blocks.ts';
import { findSector, type SealedSector, type SectorTable } from '../actor/sector-table.ts';
import { activeSectors, liveSectors, type Miner, type Partition, powerSectors, rawPower } from '../actor/state.ts';
import { listCid } from '../chain/block.ts';
import { beaconEntry, digestOf, draw, drawTag } from '../chain/randomness.ts';
import type { TipSetNode } from '../chain/tipset.ts';
import { deadlineInfo, nextNotElapsed } from '../deadlines.ts';
import type { FullNode } from '../full-node.ts';
import { RpcError } from '../rpc-error.ts';
import { findActor, loadMiner, loadNamedTipSet, loadTipSet } from './load.ts';
import type { RpcMethod } from './method.ts';
import { type MethodTable, method } from './method.ts';
import { address, bitfield, chainEpoch, cid, tipSetKey, uint64 } from './params.ts';
import { beaconToJson, deadlineToJson, minerInfoToJson, sectorToJson } from './to-json.ts';

/** Sectors listed in one response: about 100 MB of JSON. */
const DEVNET_SECTORS_PER_CALL = 256 * 1024;

/** Actor code CIDs of builtin-actors v18. */
const CODE = {
	account: cidText('bafk2bzaceb7qdzbji4msh3tyi3hqylly3ao77svv2243sjzwssfxo6dzdhxmc'),
	miner: cidText('bafk2bzaceaxfll3kmvqwq2bsyxpo5esfmmvdjjkuwk4ddp3rfveguri3j3or4'),
} as const;

export function stateMethods(node: FullNode): MethodTable {
	return { ...minerMethods(node), ...sectorMethods(node), ...accountMethods(node) };
}

function minerMethods(node: FullNode): MethodTable {
	return {
		StateMinerInfo: method('read', [address, tipSetKey], ([addr, key]) =>
			minerInfoToJson(loadMiner(loadTipSet(node, key, 'failed to load tipset'), addr)),
		),
		StateMinerProvingDeadline: method('read', [address, tipSetKey], ([addr, key]) => {
			const at = loadTipSet(node, key);
			const { periodStart, currentDeadline } = loadMiner(at, addr);
			const { policy } = node.chain;
			return deadlineInfoToJson(nextNotElapsed(policy, deadlineInfo(policy, periodStart, currentDeadline, at.height)));
		}),
		StateMinerDeadlines: minerRead(node, ({ deadlines }) => deadlines.map(deadlineToJson)),
		StateMinerPartitions: method('read', [address, uint64, tipSetKey], ([addr, index, key]) => {
			const { deadlines } = loadMiner(loadTipSet(node, key), addr);
			const deadline = deadlines[index];
			if (deadline === undefined) throw new RpcError(`failed to load the deadline: invalid deadline ${index}`);
			return deadline.partitions.length === 0 ? null : deadline.partitions.map(describePartition);
		}),
		StateMinerFaults: minerRead(node, (miner) => bitfieldToJson(sectorsIn(miner, ({ faults }) => faults))),
		StateMinerRecoveries: minerRead(node, (miner) => bitfieldToJson(sectorsIn(miner, ({ recoveries }) => recoveries))),
		StateMinerPower: method('read', [address, tipSetKey], ([addr, key]) => {
			const at = loadTipSet(node, key);
			const power = (raw: bigint) => ({ RawBytePower: raw.toString(), QualityAdjPower: raw.toString() });
			return { MinerPower: power(rawPower(loadMiner(at, addr))), TotalPower: power(totalPower(at)), HasMinPower: true };
		}),
		StateMinerAvailableBalance: minerRead(node, ({ balance, feeDebt }) => (balance - feeDebt).toString()),
		MinerGetBaseInfo: method('read', [address, chainEpoch, tipSetKey], ([addr, epoch, key]) =>
			baseInfo(node, loadNamedTipSet(node, key, 'failed to load tipset for mining base'), addr, epoch),
		),
	};
}

function sectorMethods(node: FullNode): MethodTable {
	return {
		StateMinerSectors: method('read', [address, bitfield, tipSetKey], ([addr, wanted, key]) => {
			const miner = loadMiner(loadTipSet(node, key), addr);
			return listSectors(miner, wanted ?? sectorsIn(miner, ({ sectors }) => sectors));
		}),
		StateMinerActiveSectors: minerRead(node, (miner) => listSectors(miner, sectorsIn(miner, activeSectors))),
		StateSectorGetInfo: method('read', [address, uint64, tipSetKey], ([addr, number, key]) => {
			const sector = findSector(loadMiner(loadTipSet(node, key), addr).sectors, number);
			return sector === undefined ? null : sectorToJson(sector);
		}),
		// On this chain, a lasting fault does not terminate a sector early.
		StateSectorExpiration: method('read', [address, uint64, tipSetKey], ([addr, number, key]) => {
			const sector = findSector(loadMiner(loadTipSet(node, key), addr).sectors, number);
			if (sector === undefined) throw new RpcError(`failed to find sector ${number}`);
			return { OnTime: sector.expiration, Early: 0 };
		}),
		StateSectorPartition: method('read', [address, uint64, tipSetKey], ([addr, number, key]) => {
			const { deadlines } = loadMiner(loadTipSet(node, key), addr);
			for (const [deadline, { partitions }] of deadlines.entries()) {
				const partition = partitions.findIndex(({ sectors }) => sectors.has(number));
				if (partition >= 0) return { Deadline: deadline, Partition: partition };
			}
			throw new RpcError(`sector ${number} not due at any deadline`);
		}),
	};
}

function accountMethods(node: FullNode): MethodTable {
	const blocks = new StateBlocks();
	return {
		ChainReadObj: method('read', [cid], ([wanted]) => {
			const bytes = blocks.get(wanted);
			if (bytes === undefined) throw new RpcError(`blockstore get: ipld: could not find ${wanted}`);
			return writeBytes(bytes);
		}),
		StateGetActor: method('read', [address, tipSetKey], ([addr, key]) => {
			const actor = findActor(loadTipSet(node, key), addr);
			if (actor === undefined) throw new RpcError('actor not found');
			const isAccount = 'key' in actor;
			return {
				Code: cidToJson(isAccount ? CODE.account : CODE.miner),
				Head: cidToJson(isAccount ? listCid([actor.id]) : blocks.put(actor)),
				Nonce: isAccount ? actor.nonce : 0,
				Balance: actor.balance.toString(),
				DelegatedAddress: null,
			};
		}),
		StateAccountKey: method('read', [address, tipSetKey], ([addr, key]) => {
			const actor = findActor(loadTipSet(node, key), addr);
			if (actor === undefined) throw new RpcError(`failed to find actor: ${addr}`);
			if ('key' in actor) return actor.key;
			throw new RpcError(`failed to get account actor state for ${addr}: actor code is not account: storageminer`);
		}),
		StateLookupID: method('read', [address, tipSetKey], ([addr, key]) => {
			const actor = findActor(loadTipSet(node, key), addr);
			if (actor !== undefined) return `f0${actor.id}`;
			throw new RpcError(`resolution lookup failed (${addr}): resolve address ${addr}: actor not found`);
		}),
	};
}

function describePartition(partition: Partition): object {
	return partitionToJson({
		all: partition.sectors,
		faulty: partition.faults,
		recovering: partition.recoveries,
		live: liveSectors(partition),
		active: activeSectors(partition),
	});
}

/** Returns the mining base. Leader election is not simulated. */
function baseInfo(node: FullNode, at: TipSetNode, addr: string, epoch: number): object | null {
	const miner = findMiner(at.before, addr);
	if (miner === undefined) throw new RpcError('loading miner in current state: actor not found');
	if (powerSectors(miner) === 0) return null;
	if (epoch > at.height + limits.devnetEpochsPerCall) throw new RpcError('cannot draw randomness from the future');
	const entries = [];
	for (let height = at.height + 1; height <= epoch; height++) entries.push(beaconEntry(node.chain.seed, height));
	const sector = winningSector(miner, (entries.at(-1) ?? beaconEntry(node.chain.seed, at.height)).data, epoch);
	return {
		MinerPower: rawPower(miner).toString(),
		NetworkPower: (totalPower(at) * node.chain.networkPowerFactor).toString(),
		Sectors: [
			{
				SealProof: sector.sealProof,
				SectorNumber: sector.number,
				SectorKey: sector.updated ? cidToJson(sector.sealedCid) : null,
				SealedCID: cidToJson(sector.sealedCid),
			},
		],
		WorkerKey: at.before.accounts.get(miner.worker)?.key ?? '',
		SectorSize: miner.sectorSize,
		PrevBeaconEntry: beaconToJson(beaconEntry(node.chain.seed, at.height)),
		BeaconEntries: entries.length === 0 ? null : entries.map(beaconToJson),
		EligibleForMining: miner.feeDebt === 0n,
	};
}

/** Draws one active sector for WinningPoSt. */
function winningSector(miner: Miner, beacon: Uint8Array, epoch: number): SealedSector {
	const active = [...sectorsIn(miner, activeSectors)];
	const entropy = encodeCbor(addressBytes(parseAddress(`f0${miner.id}`)));
	const drawn = Buffer.from(hexToBytes(draw(drawTag.winningPost, digestOf(beacon), epoch, entropy)));
	const index = Number(drawn.readBigUInt64LE() % BigInt(active.length));
	return sectorOf(miner.sectors, active[index] as number);
}

function totalPower({ before }: TipSetNode): bigint {
	return [...before.miners.values()].reduce((sum, miner) => sum + rawPower(miner), 0n);
}

/** A method that takes only a miner and a tipset. */
function minerRead(node: FullNode, read: (miner: Miner) => unknown): RpcMethod {
	return method('read', [address, tipSetKey], ([addr, key]) => read(loadMiner(loadTipSet(node, key), addr)));
}

/** The union of one set from each of the miner's partitions. */
function sectorsIn({ deadlines }: Miner, setOf: (partition: Partition) => Bitfield): Bitfield {
	return unionOf(deadlines.flatMap(({ partitions }) => partitions.map(setOf)));
}

function sectorOf(sectors: SectorTable, number: number): SealedSector {
	const sector = findSector(sectors, number);
	if (sector === undefined) throw new RpcError(`failed to load sectors: can't find sector ${number}`);
	return sector;
}

function listSectors(miner: Miner, numbers: Bitfield): readonly object[] {
	if (numbers.size > DEVNET_SECTORS_PER_CALL) {
		throw new RpcError(
			`cannot list ${numbers.size} sectors: pass StateMinerSectors a filter of at most ${DEVNET_SECTORS_PER_CALL}`,
		);
	}
	return [...numbers].map((number) => sectorToJson(sectorOf(miner.sectors, number)));
}

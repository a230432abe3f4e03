/**
 * Lotus JSON for tipsets, miner state and message lookups. The devnet uses the encoders. Malformed input throws
 * `bad-json` with its path.
 */
import type { Bitfield } from '../../domain/bitfield.ts';
import type {
	ActorState,
	DeadlineInfo,
	DeadlineState,
	HeadChange,
	MessageLookup,
	MinerInfo,
	MiningBase,
	PartitionState,
	SectorOnChain,
	TipSet,
} from '../../domain/chain/chain.ts';
import { type ActorId, actorId, deadlineIndex, epoch, sectorNumber } from '../../domain/ids.ts';
import {
	badJson,
	type JsonObject,
	orBadJson,
	readBigInt,
	readBoolean,
	readInteger,
	readList,
	readObject,
} from '../json-read.ts';
import { commROfSealedCid } from './cid.ts';
import { addressFromJson, cidFromJson, tipSetKeyFromJson, tokensFromJson } from './lotus-json.ts';
import { bitfieldFromJson, bitfieldToJson } from './rle-plus.ts';

export function tipSetFromJson(value: unknown, path = 'tipset'): TipSet {
	const { Cids, Blocks, Height } = readObject(value, path);
	const key = tipSetKeyFromJson(Cids, `${path}.Cids`);
	const blocks = readList(Blocks, `${path}.Blocks`);
	if (blocks.length !== key.length) throw badJson(`${path}.Blocks`, `${key.length} blocks`, blocks.length);
	const { Parents, ParentBaseFee, Timestamp } = readObject(blocks[0], `${path}.Blocks[0]`);
	return {
		key,
		height: epoch(readInteger(Height, `${path}.Height`)),
		parents: tipSetKeyFromJson(Parents, `${path}.Blocks[0].Parents`),
		parentBaseFee: tokensFromJson(ParentBaseFee, `${path}.Blocks[0].ParentBaseFee`),
		timestamp: readInteger(Timestamp, `${path}.Blocks[0].Timestamp`),
	};
}

/** For a null round, a full node returns an earlier tipset. */
export function blockMinersFromJson(value: unknown, height: number, path = 'tipset'): readonly ActorId[] {
	const { Blocks, Height } = readObject(value, path);
	if (readInteger(Height, `${path}.Height`) !== height) return [];
	return readList(Blocks, `${path}.Blocks`).map((block, i) => {
		const where = `${path}.Blocks[${i}].Miner`;
		const miner = addressFromJson(readObject(block, where)['Miner'], where);
		return orBadJson(where, 'an ID address', miner, () => actorId(Number(/^.0(\d+)$/.exec(miner)?.[1])));
	});
}

export function miningBaseFromJson(value: unknown, path = 'mining base'): MiningBase | undefined {
	if (value === null) return undefined;
	const { MinerPower, NetworkPower, EligibleForMining } = readObject(value, path);
	return {
		minerPower: readBigInt(MinerPower, `${path}.MinerPower`),
		networkPower: readBigInt(NetworkPower, `${path}.NetworkPower`),
		isEligible: readBoolean(EligibleForMining, `${path}.EligibleForMining`),
	};
}

export function headChangesFromJson(value: unknown, path = 'head changes'): readonly HeadChange[] {
	return readList(value, path).map((change, i) => {
		const { Type, Val } = readObject(change, `${path}[${i}]`);
		if (Type !== 'current' && Type !== 'apply' && Type !== 'revert') {
			throw badJson(`${path}[${i}].Type`, 'current, apply or revert', Type);
		}
		return { type: Type, tipSet: tipSetFromJson(Val, `${path}[${i}].Val`) };
	});
}

export function deadlineInfoFromJson(value: unknown, path = 'deadline'): DeadlineInfo {
	const json = readObject(value, path);
	const integer = (name: string, min: number): number => readInteger(json[name], `${path}.${name}`, min);
	// Epochs of a miner's deadlines are negative before its first proving period.
	const epochOf = (name: string) => epoch(integer(name, Number.MIN_SAFE_INTEGER));
	return {
		currentEpoch: epochOf('CurrentEpoch'),
		periodStart: epochOf('PeriodStart'),
		index: deadlineIndex(integer('Index', 0)),
		open: epochOf('Open'),
		close: epochOf('Close'),
		challenge: epochOf('Challenge'),
		faultCutoff: epochOf('FaultCutoff'),
		periodDeadlines: integer('WPoStPeriodDeadlines', 1),
		provingPeriod: integer('WPoStProvingPeriod', 1),
		challengeWindow: integer('WPoStChallengeWindow', 1),
		challengeLookback: integer('WPoStChallengeLookback', 0),
		faultDeclarationCutoff: integer('FaultDeclarationCutoff', 0),
	};
}

export function deadlineInfoToJson(info: DeadlineInfo): JsonObject {
	return {
		CurrentEpoch: info.currentEpoch,
		PeriodStart: info.periodStart,
		Index: info.index,
		Open: info.open,
		Close: info.close,
		Challenge: info.challenge,
		FaultCutoff: info.faultCutoff,
		WPoStPeriodDeadlines: info.periodDeadlines,
		WPoStProvingPeriod: info.provingPeriod,
		WPoStChallengeWindow: info.challengeWindow,
		WPoStChallengeLookback: info.challengeLookback,
		FaultDeclarationCutoff: info.faultDeclarationCutoff,
	};
}

export function deadlinesFromJson(value: unknown, path = 'deadlines'): readonly DeadlineState[] {
	return readList(value, path).map((deadline, i) => {
		const { PostSubmissions, DisputableProofCount: count } = readObject(deadline, `${path}[${i}]`);
		return {
			postSubmissions: readBitfield(PostSubmissions, `${path}[${i}].PostSubmissions`),
			...(typeof count === 'number' && { disputableProofs: count }),
		};
	});
}

export function partitionsFromJson(value: unknown, path = 'partitions'): readonly PartitionState[] {
	return readList(value, path).map((partition, i) => {
		const json = readObject(partition, `${path}[${i}]`);
		const field = (name: string): Bitfield => readBitfield(json[name], `${path}[${i}].${name}`);
		const live = field('LiveSectors');
		const faulty = field('FaultySectors');
		// A proof needs neither `AllSectors` nor `ActiveSectors`, so we approximate them if a full node omits them.
		return {
			all: 'AllSectors' in json ? field('AllSectors') : live,
			faulty,
			recovering: field('RecoveringSectors'),
			live,
			active: 'ActiveSectors' in json ? field('ActiveSectors') : live.subtract(faulty),
		};
	});
}

export function partitionToJson(partition: PartitionState): JsonObject {
	return {
		AllSectors: bitfieldToJson(partition.all),
		FaultySectors: bitfieldToJson(partition.faulty),
		RecoveringSectors: bitfieldToJson(partition.recovering),
		LiveSectors: bitfieldToJson(partition.live),
		ActiveSectors: bitfieldToJson(partition.active),
	};
}

export function sectorsFromJson(value: unknown, path = 'sectors'): readonly SectorOnChain[] {
	return readList(value, path).map((sector, i) => {
		const json = readObject(sector, `${path}[${i}]`);
		const { SectorNumber, SealedCID, SectorKeyCID, Expiration } = json;
		const updated = SectorKeyCID !== null && SectorKeyCID !== undefined;
		// The field that says since when the replica exists. A snap update sets PowerBaseEpoch (builtin-actors
		// `update_existing_sector_info`). So does an extension, after which the replica looks newer than it is.
		const epochField = updated ? 'PowerBaseEpoch' : 'Activation';
		const sealedCid = cidFromJson(SealedCID, `${path}[${i}].SealedCID`);
		return {
			number: sectorNumber(readInteger(SectorNumber, `${path}[${i}].SectorNumber`)),
			sealedCid,
			commR: orBadJson(`${path}[${i}].SealedCID`, 'the CID of a sealed sector', SealedCID, () =>
				commROfSealedCid(sealedCid),
			),
			updated,
			replicaEpoch: optionalEpoch(json[epochField]),
			expiration: optionalEpoch(Expiration),
		};
	});
}

export function minerInfoFromJson(value: unknown, path = 'miner info'): MinerInfo {
	const json = readObject(value, path);
	const { Owner, Worker, ControlAddresses, WindowPoStProofType, SectorSize, WindowPoStPartitionSectors } = json;
	const { NewWorker, WorkerChangeEpoch } = json;
	// Without a pending change, Lotus gives the epoch -1 and an empty address.
	const isChanging = typeof WorkerChangeEpoch === 'number' && WorkerChangeEpoch > 0;
	return {
		...(isChanging && {
			workerChange: { to: addressFromJson(NewWorker, `${path}.NewWorker`), epoch: WorkerChangeEpoch },
		}),
		owner: addressFromJson(Owner, `${path}.Owner`),
		worker: addressFromJson(Worker, `${path}.Worker`),
		controlAddresses: readList(ControlAddresses, `${path}.ControlAddresses`).map((address, i) =>
			addressFromJson(address, `${path}.ControlAddresses[${i}]`),
		),
		windowPoStProofType: readInteger(WindowPoStProofType, `${path}.WindowPoStProofType`),
		sectorSize: readInteger(SectorSize, `${path}.SectorSize`, 1),
		partitionSectors: readInteger(WindowPoStPartitionSectors, `${path}.WindowPoStPartitionSectors`, 1),
	};
}

export function actorFromJson(value: unknown, path = 'actor'): ActorState {
	const { Nonce, Balance } = readObject(value, path);
	return { nonce: readInteger(Nonce, `${path}.Nonce`), balance: tokensFromJson(Balance, `${path}.Balance`) };
}

export function lookupFromJson(value: unknown, path = 'lookup'): MessageLookup {
	const { Message, Receipt, TipSet, Height } = readObject(value, path);
	const { ExitCode, GasUsed } = readObject(Receipt, `${path}.Receipt`);
	return {
		message: cidFromJson(Message, `${path}.Message`),
		exitCode: readInteger(ExitCode, `${path}.Receipt.ExitCode`),
		gasUsed: readInteger(GasUsed, `${path}.Receipt.GasUsed`),
		tipSet: tipSetKeyFromJson(TipSet, `${path}.TipSet`),
		height: epoch(readInteger(Height, `${path}.Height`)),
	};
}

/** A proof does not need this epoch, so a full node that drops or changes the field must not cost a deadline. */
function optionalEpoch(value: unknown): number {
	return typeof value === 'number' && Number.isSafeInteger(value) ? Math.max(0, value) : 0;
}

function readBitfield(value: unknown, path: string): Bitfield {
	return orBadJson(path, 'a bitfield', value, () => bitfieldFromJson(value));
}

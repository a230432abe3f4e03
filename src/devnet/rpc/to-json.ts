/** Lotus JSON encoders that only a full node needs. The shared ones are in `codec/`. */

import { cidToJson, messageToJson, signedMessageToJson, tipSetKeyToJson } from '../../codec/chain/lotus-json.ts';
import { messageCid, signedMessageCid } from '../../codec/chain/message.ts';
import { bitfieldToJson } from '../../codec/chain/rle-plus.ts';
import { writeBytes } from '../../codec/json-read.ts';
import type { Message, SignedMessage } from '../../domain/chain/message.ts';
import { attoFil } from '../../domain/ids.ts';
import type { Receipt } from '../actor/apply.ts';
import type { SealedSector } from '../actor/sector-table.ts';
import type { Deadline, Miner } from '../actor/state.ts';
import type { BlockHeader } from '../chain/block.ts';
import type { BeaconEntry } from '../chain/randomness.ts';
import { competingBids, type TipSetNode } from '../chain/tipset.ts';

export function tipSetToJson({ key, header, height }: TipSetNode): object {
	return { Cids: tipSetKeyToJson(key), Blocks: [blockToJson(header)], Height: height };
}

export function blockToJson(header: BlockHeader): object {
	return {
		Miner: header.miner,
		Ticket: { VRFProof: writeBytes(header.ticket) },
		ElectionProof: {
			WinCount: header.electionProof.winCount,
			VRFProof: writeBytes(header.electionProof.vrfProof),
		},
		BeaconEntries: header.beaconEntries.map(beaconToJson),
		WinPoStProof: header.winPostProofs.map(({ type, bytes }) => ({ PoStProof: type, ProofBytes: writeBytes(bytes) })),
		Parents: tipSetKeyToJson(header.parents),
		ParentWeight: header.parentWeight.toString(),
		Height: header.height,
		ParentStateRoot: cidToJson(header.parentStateRoot),
		ParentMessageReceipts: cidToJson(header.parentMessageReceipts),
		Messages: cidToJson(header.messages),
		BLSAggregate: { Type: header.blsAggregate.type, Data: writeBytes(header.blsAggregate.data) },
		Timestamp: header.timestamp,
		BlockSig: { Type: header.blockSignature.type, Data: writeBytes(header.blockSignature.data) },
		ForkSignaling: header.forkSignaling,
		ParentBaseFee: header.parentBaseFee.toString(),
	};
}

/** A block aggregates its BLS signatures, so those messages are unsigned. */
export function blockMessagesToJson({ executed }: TipSetNode): object {
	const bls = executed.filter(({ signed }) => signed.signatureType === 2);
	const secp = executed.filter(({ signed }) => signed.signatureType === 1);
	return {
		BlsMessages: bls.map(({ signed }) => namedMessageToJson(signed.message)),
		SecpkMessages: secp.map(({ signed }) => namedSignedToJson(signed)),
		Cids: [...bls, ...secp].map(({ cid }) => cidToJson(cid)),
	};
}

/** Lists the competing messages too, as empty transfers of the system actor. Lotus answers null for none. */
export function tipSetMessagesToJson(tipSet: TipSetNode): object | null {
	const competing = competingBids(tipSet).map(({ gasLimit, gasPremium }, nonce) => {
		const transfer = { from: 'f00', to: 'f00', nonce, value: attoFil(0n), method: 0, params: new Uint8Array() };
		const gas = {
			gasLimit,
			gasPremium: attoFil(gasPremium),
			gasFeeCap: attoFil(tipSet.header.parentBaseFee + gasPremium),
		};
		const message: Message = { version: 0, ...transfer, ...gas };
		return { cid: messageCid(message), signed: { message } };
	});
	const all = [...tipSet.executed, ...competing];
	return all.length === 0
		? null
		: all.map(({ cid, signed }) => ({ Cid: cidToJson(cid), Message: namedMessageToJson(signed.message) }));
}

export function beaconToJson({ round, data }: BeaconEntry): object {
	return { Round: round, Data: writeBytes(data) };
}

export function deadlineToJson({ posted, closed }: Deadline): object {
	return {
		PostSubmissions: bitfieldToJson(posted),
		DisputableProofCount: closed.proofs.filter((proof) => proof !== undefined).length,
		DailyFee: '0',
	};
}

export function sectorToJson(sector: SealedSector): object {
	return {
		SectorNumber: sector.number,
		SealProof: sector.sealProof,
		SealedCID: cidToJson(sector.sealedCid),
		Activation: sector.updated ? 0 : sector.replicaEpoch,
		Expiration: sector.expiration,
		DealWeight: '0',
		VerifiedDealWeight: '0',
		InitialPledge: '1',
		ExpectedDayReward: null,
		ExpectedStoragePledge: null,
		PowerBaseEpoch: sector.replicaEpoch,
		ReplacedDayReward: null,
		// Clients check only whether a sector key is set.
		SectorKeyCID: sector.updated ? cidToJson(sector.sealedCid) : null,
		Flags: 1,
		DailyFee: '0',
	};
}

export function minerInfoToJson(miner: Miner): object {
	return {
		Owner: `f0${miner.owner}`,
		Worker: `f0${miner.worker}`,
		NewWorker: miner.pendingWorker === undefined ? '<empty>' : `f0${miner.pendingWorker.id}`,
		ControlAddresses: miner.control.length === 0 ? null : miner.control.map((id) => `f0${id}`),
		WorkerChangeEpoch: miner.pendingWorker?.effectiveAt ?? -1,
		PeerId: null,
		Multiaddrs: null,
		WindowPoStProofType: miner.proofType,
		SectorSize: miner.sectorSize,
		WindowPoStPartitionSectors: miner.partitionSectors,
		ConsensusFaultElapsed: -1,
		PendingOwnerAddress: null,
		Beneficiary: `f0${miner.owner}`,
		BeneficiaryTerm: { Quota: '0', UsedQuota: '0', Expiration: 0 },
		PendingBeneficiaryTerm: null,
	};
}

/** A message together with its CID, as Lotus returns it. */
export function namedMessageToJson(message: Message): object {
	return { ...messageToJson(message), CID: cidToJson(messageCid(message)) };
}

export function namedSignedToJson(signed: SignedMessage): object {
	return {
		...signedMessageToJson(signed),
		Message: namedMessageToJson(signed.message),
		CID: cidToJson(signedMessageCid(signed)),
	};
}

export function receiptToJson({ exitCode, gasUsed }: Receipt): object {
	return { ExitCode: exitCode, Return: null, GasUsed: gasUsed, EventsRoot: null };
}

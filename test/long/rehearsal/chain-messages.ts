/** Decodes every message on the chain with Filecoin's libraries, and compares it with the plan of `--lose-disk`. */
import { isDeepStrictEqual } from 'node:util';
import type { DevnetClient } from '../../../src/cli/demo/devnet-client.ts';
import { minerAddress } from '../../../src/codec/chain/address.ts';
import { decodeWithUpstream, type RunLengths, type UpstreamCall } from '../../conformance/upstream.ts';
import { hadTrailingZero } from './lost-sectors.ts';
import type { Mesh } from './mesh.ts';
import { DEADLINE, type Epochs, FIRST_PERIOD, lostSectors, MINER, NEXT_PERIOD } from './plan.ts';

export interface MessageCheck {
	readonly decoded: number;
	/** Skip lists and recovery lists that release 0.2 would have ended with a zero byte. */
	readonly trimmedSkips: number;
	readonly trimmedRecoveries: number;
	readonly mismatches: readonly string[];
}

/** What a message says about one partition or proof. How the mesh batches these into messages is its own choice. */
export interface Entry {
	readonly what: string;
	readonly sectors: readonly number[];
}

type Cid = { '/': string };

export async function checkMessages({ cluster, options }: Mesh): Promise<MessageCheck> {
	const found: Entry[] = [];
	const mismatches: string[] = [];
	let decoded = 0;
	for await (const { signed, cid } of chainMessages(cluster.chain)) {
		const { call, json, cid: upstreamCid } = await decodeWithUpstream(signed);
		decoded++;
		if (upstreamCid !== cid) mismatches.push(`Message ${cid} should have the CID ${upstreamCid}.`);
		if (json.Message['To'] !== minerAddress(MINER)) mismatches.push(`Message ${cid} goes to another actor.`);
		found.push(...entriesOf(call));
	}
	const trimmed = (kind: UpstreamCall['kind']) =>
		found.filter(({ what, sectors }) => what.startsWith(kind) && hadTrailingZero(sectors)).length;
	return {
		decoded,
		trimmedSkips: trimmed('submit-post'),
		trimmedRecoveries: trimmed('declare-recovered'),
		mismatches: [...mismatches, ...differences(plannedEntries(lostSectors(options), options.shape.proofType), found)],
	};
}

/** Each planned entry must be found exactly once, and nothing else may be. */
export function differences(planned: readonly Entry[], found: readonly Entry[]) {
	const unplanned = [...found];
	const missing = planned.filter((entry) => {
		const i = unplanned.findIndex((other) => isDeepStrictEqual(entry, other));
		if (i >= 0) unplanned.splice(i, 1);
		return i < 0;
	});
	return [
		...missing.map(({ what, sectors }) => `The chain lacks ${what} with ${sectors.length} sectors.`),
		...unplanned.map(({ what, sectors }) => `The chain has an unplanned ${what} with ${sectors.length} sectors.`),
	];
}

function plannedEntries(lost: readonly number[][], proofType: number): Entry[] {
	return lost.flatMap((sectors, partition) => {
		const post = ({ challenge }: Epochs) => postName(DEADLINE, partition, proofType, challenge);
		return [
			{ what: post(FIRST_PERIOD), sectors },
			{ what: `dispute ${DEADLINE}/${partition}`, sectors: [] },
			{ what: `declare-recovered ${DEADLINE}/${partition}`, sectors },
			{ what: post(NEXT_PERIOD), sectors: [] },
		];
	});
}

function entriesOf(call: UpstreamCall): Entry[] {
	if (call.kind === 'dispute') return [{ what: `dispute ${call.deadline}/${call.postIndex}`, sectors: [] }];
	if (call.kind === 'submit-post') {
		return call.partitions.map(({ index, skipped }) => ({
			what: postName(call.deadline, index, call.proofs[0]?.type, call.commitEpoch),
			sectors: membersOf(skipped),
		}));
	}
	return call.declarations.map(({ deadline, partition, sectors }) => ({
		what: `${call.kind} ${deadline}/${partition}`,
		sectors: membersOf(sectors),
	}));
}

function postName(deadline: number, partition: number, proofType: number | undefined, commitEpoch: number) {
	return `submit-post ${deadline}/${partition} (proof type ${proofType}, commit epoch ${commitEpoch})`;
}

/** Does not use the product's codec, which is under test. */
function membersOf(lengths: RunLengths) {
	let end = 0;
	return lengths.flatMap((length, i) => {
		const start = end;
		end += length;
		return i % 2 === 0 ? [] : Array.from({ length }, (_, offset) => start + offset);
	});
}

/** Walks from the head to the genesis. Every sender has a secp256k1 key, so the blocks hold their signatures. */
async function* chainMessages(chain: DevnetClient) {
	type TipSet = { Cids: Cid[]; Blocks: { Parents: Cid[] | null }[] };
	const genesis = await chain.call<TipSet>('Filecoin.ChainGetGenesis');
	let tipSet = await chain.call<TipSet>('Filecoin.ChainHead');
	while (!isDeepStrictEqual(tipSet.Cids, genesis.Cids)) {
		const block = await chain.call<{ SecpkMessages: object[]; Cids: Cid[] }>(
			'Filecoin.ChainGetBlockMessages',
			tipSet.Cids,
		);
		for (const [i, cid] of block.Cids.entries()) yield { signed: block.SecpkMessages[i] ?? {}, cid: cid['/'] };
		tipSet = await chain.call<TipSet>('Filecoin.ChainGetTipSet', [tipSet.Blocks[0]?.Parents]);
	}
}

/** The parameters of each miner actor method that we send or read. */
import assert from 'node:assert/strict';
import {
	decodeDeclarations,
	decodeDisputeWindowedPoSt,
	decodeMinerCall,
	decodeSubmitWindowedPoSt,
	encodeDisputeWindowedPoSt,
	encodeMinerCall,
	minerMethod,
} from '../../../src/codec/chain/miner-params.ts';
import { bitfieldToJson } from '../../../src/codec/chain/rle-plus.ts';
import type { MinerCall } from '../../../src/domain/chain/message.ts';
import { deadlineIndex } from '../../../src/domain/ids.ts';
import type { Random } from '../../sim/common/random.ts';
import { assertAsStrict, type Kind, type Tools } from '../kind.ts';
import { damaged, hex, someCall, someInteger, unhex } from '../shapes.ts';
import type { UpstreamCall } from '../upstream.ts';

export interface EncodedCall {
	readonly method: number;
	readonly params: string;
}

export function upstreamCall(call: MinerCall): UpstreamCall {
	if (call.kind !== 'submit-post') {
		const declarations = call.declarations.map((entry) => ({ ...entry, sectors: bitfieldToJson(entry.sectors) }));
		return { kind: call.kind, declarations };
	}
	const { partition, skipped, proofType, proof, ...rest } = call.params;
	const partitions = [{ index: partition, skipped: bitfieldToJson(skipped) }];
	return { kind: call.kind, ...rest, partitions, proofs: [{ type: proofType, bytes: hex(proof) }] };
}

export function paramsOf(kind: MinerCall['kind']): Kind {
	return async (random, tools) => {
		const call = someCall(random, kind);
		const { method, params } = encodeMinerCall(call);
		const theirs = await compare(random, tools, upstreamCall(call), { method, params: hex(params) });
		assert.deepEqual(decodeMinerCall(theirs.method, unhex(theirs.params)), call);
	};
}

export const disputeParams: Kind = async (random, tools) => {
	const dispute = { deadline: deadlineIndex(random.between(0, 47)), postIndex: someInteger(random, 12) };
	const ours = { method: minerMethod.disputeWindowedPoSt, params: hex(encodeDisputeWindowedPoSt(dispute)) };
	await compare(random, tools, { kind: 'dispute', ...dispute }, ours);
};

async function compare(random: Random, { upstream }: Tools, call: UpstreamCall, ours: EncodedCall) {
	assert.deepEqual(await upstream.ask('decode-params', ours), call);
	const theirs = await upstream.ask<EncodedCall>('encode-params', call);
	assert.deepEqual(ours, theirs);
	assert.deepEqual(readAsDevnet(call.kind, unhex(theirs.params)), call);

	const bad = damaged(random, unhex(theirs.params));
	const answer = await upstream.answer('decode-params', { method: theirs.method, params: hex(bad) });
	assertAsStrict<unknown>(() => readAsDevnet(call.kind, bad), answer);
	return theirs;
}

/** Uses the embedded actor's decoders. The node's decoder also reads the messages of older releases. */
function readAsDevnet(kind: UpstreamCall['kind'], bytes: Uint8Array): UpstreamCall {
	if (kind === 'dispute') return { kind, ...decodeDisputeWindowedPoSt(bytes) };
	if (kind !== 'submit-post') return upstreamCall({ kind, declarations: decodeDeclarations(bytes) });
	const { partitions, proofs, ...rest } = decodeSubmitWindowedPoSt(bytes);
	return {
		kind,
		...rest,
		partitions: partitions.map(({ index, skipped }) => ({ index, skipped: bitfieldToJson(skipped) })),
		proofs: proofs.map(({ type, bytes: proof }) => ({ type, bytes: hex(proof) })),
	};
}

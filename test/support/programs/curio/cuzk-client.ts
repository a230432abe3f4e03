/** Calls `Prove` as Curio does. It encodes by reflection, so it shares no message code with the server. */
import * as grpc from '@grpc/grpc-js';
import protobuf from 'protobufjs';
import { proofShape } from '../../../../src/domain/proofs/proof.ts';

const { root } = protobuf.parse(`syntax = "proto3";
	message Submit {
		string request_id = 1; int32 proof_kind = 2; uint64 sector_size = 3; uint64 registered_proof = 4; int32 priority = 5;
		bytes vanilla_proof = 10; repeated bytes vanilla_proofs = 11;
		uint64 miner_id = 21; bytes randomness = 22; uint32 partition_index = 23;
	}
	message Result { string job_id = 1; int32 status = 2; bytes proof = 3; string error_message = 4; uint64 total_ms = 14; }
	message Request { Submit submit = 1; }
	message Response { Result result = 1; }`);

export function proveRequest({ proofType, miner, randomness }, vanillaProofs, change = {}): Uint8Array {
	const { kind, sectorSize } = proofShape(proofType);
	const proofKind = kind === 'window' ? 3 : 4;
	const submit = {
		requestId: `${kind}-${miner}`,
		proofKind,
		sectorSize,
		registeredProof: proofType,
		priority: proofKind,
		vanillaProofs,
		minerId: miner,
		randomness: Buffer.from(randomness, 'hex'),
		...change,
	};
	return root.lookupType('Request').encode({ submit }).finish();
}

/** Resolves with the proof. Rejects with the gRPC error, or with the message of a result that is not COMPLETED. */
export async function callProve(address: string, request: Uint8Array, signal?: AbortSignal): Promise<Uint8Array> {
	const client = new grpc.Client(address, grpc.credentials.createInsecure(), { 'grpc.enable_http_proxy': 0 });
	const { promise, resolve, reject } = Promise.withResolvers();
	const call = client.makeUnaryRequest(
		'/cuzk.v1.ProvingEngine/Prove',
		(bytes) => bytes,
		(bytes) => bytes,
		request,
		(error, value) => (error ? reject(error) : resolve(value)),
	);
	signal?.addEventListener('abort', () => call.cancel());
	return proofIn(await promise.finally(() => client.close()));
}

/** Throws the message of a result that is not COMPLETED. */
export function proofIn(response: Uint8Array): Uint8Array {
	const { status, proof, errorMessage } = root.lookupType('Response').decode(response).result;
	if (status !== 1) throw new Error(`status ${status}: ${errorMessage}`);
	return proof;
}

/** The messages of `cuzk.v1.ProvingEngine/Prove` (Curio, extern/cuzk/cuzk-proto/proto/cuzk/v1/proving.proto). */
import protobuf from 'protobufjs/minimal.js';
import { PosterError } from '../../../../domain/errors.ts';
import { limits } from '../../../../domain/limits.ts';

export const PROVE_PATH = '/cuzk.v1.ProvingEngine/Prove';
/** Indexed by wire value. */
export const PROOF_KINDS = [
	'PROOF_KIND_UNSPECIFIED',
	'POREP_SEAL_COMMIT',
	'SNAP_DEALS_UPDATE',
	'WINDOW_POST_PARTITION',
	'WINNING_POST',
] as const;
export const STATUS = { completed: 1, failed: 2 } as const;

/** The fields of SubmitProofRequest that a PoSt needs. A V1_1 proof does not depend on `partition_index`. */
export class ProveRequest {
	requestId = '';
	proofKind = 0;
	sectorSize = 0;
	registeredProof = 0;
	/** Views into the message, so that its 59 MB are not copied. */
	readonly vanillaProofs: Uint8Array[] = [];
	minerId = 0;
	randomness: Uint8Array = new Uint8Array();
}

/** AwaitProofResponse. */
export interface ProveResult {
	readonly jobId: string;
	readonly status: number;
	readonly proof?: Uint8Array;
	readonly errorMessage?: string;
	readonly totalMs: number;
}

// In protobuf, each value follows a tag: the field's number, and then three bits for the wire type. Type 0 is an
// integer, and type 2 is a string, bytes or a nested message. The field numbers below are those of proving.proto.
const varint = (field: number): number => field << 3;
const delimited = (field: number): number => (field << 3) | 2;

/** A ProveRequest wraps a SubmitProofRequest in its field 1, `submit`. Throws `request-invalid`. */
export function decodeProveRequest(message: Uint8Array): ProveRequest {
	try {
		const reader = protobuf.Reader.create(message);
		while (reader.pos < reader.len) {
			const tag = reader.uint32();
			if (tag === delimited(1)) return readSubmit(protobuf.Reader.create(reader.bytes()));
			reader.skipType(tag & 7);
		}
		throw new RangeError('the field `submit` is missing');
	} catch (cause) {
		throw new PosterError('request-invalid', `the ProveRequest is malformed: ${(cause as Error).message}`, {
			cause,
			advice: 'Check that the caller speaks cuzk.v1.',
		});
	}
}

/** A generated decoder could not bound the number of vanilla proofs before it allocates an object for each. */
function readSubmit(reader: protobuf.Reader): ProveRequest {
	const request = new ProveRequest();
	const uint64 = (): number => protobuf.util.LongBits.from(reader.uint64()).toNumber(true);
	while (reader.pos < reader.len) {
		const tag = reader.uint32();
		if (tag === delimited(1)) request.requestId = reader.string();
		else if (tag === varint(2)) request.proofKind = reader.uint32();
		else if (tag === varint(3)) request.sectorSize = uint64();
		else if (tag === varint(4)) request.registeredProof = uint64();
		else if (tag === delimited(11)) request.vanillaProofs.push(reader.bytes());
		else if (tag === varint(21)) request.minerId = uint64();
		else if (tag === delimited(22)) request.randomness = reader.bytes();
		else reader.skipType(tag & 7);
		if (request.vanillaProofs.length > limits.manifestSectors)
			throw new RangeError(`it has more than ${limits.manifestSectors} vanilla proofs`);
	}
	return request;
}

/** A ProveResponse wraps the result in its field 1. `fork` begins that nested message, and `ldelim` ends it. */
export function encodeProveResponse({ jobId, status, proof, errorMessage, totalMs }: ProveResult): Buffer {
	const writer = protobuf.Writer.create().uint32(delimited(1)).fork();
	writer.uint32(delimited(1)).string(jobId).uint32(varint(2)).uint32(status);
	if (proof !== undefined) writer.uint32(delimited(3)).bytes(proof);
	if (errorMessage !== undefined) writer.uint32(delimited(4)).string(errorMessage);
	return Buffer.from(writer.uint32(varint(14)).uint64(totalMs).ldelim().finish());
}

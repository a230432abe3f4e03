/**
 * An envelope is [payload, signature], signed with a domain separation prefix. This module only encodes and decodes.
 * The receiver must check the network, membership, quota and signature.
 */
import { concatBytes, utf8ToBytes } from '@noble/hashes/utils.js';
import { BODY_KINDS, type Envelope, type EnvelopeBody } from '../domain/envelope.ts';
import { limits } from '../domain/limits.ts';
import { announcementTuple, readAnnouncement, readTombstone, tombstoneTuple } from './announcement.ts';
import { cborBytes, cborInteger, cborTuple, decodeCbor, encodeCbor } from './cbor.ts';
import { extensionTuple, readExtension } from './extension.ts';
import { cborEpoch, cborName, cborNodeId, cborText, U32_MAX, U53_MAX } from './mesh-cbor.ts';
import { readRecord, recordTuple } from './record.ts';
import { holdingsTuple, readHoldings, readRefusal, readResult, refusalTuple, resultTuple } from './result.ts';
import { readSubmission, submissionTuple } from './submission.ts';

const VERSION = 1;
const SIGNATURE_BYTES = 64;
const SIGNING_PREFIX = utf8ToBytes('poster-node/envelope/1\0');

export interface DecodedEnvelope {
	readonly envelope: Envelope;
	/** The bytes that `envelope.from` signed. */
	readonly signingBytes: Uint8Array;
	readonly signature: Uint8Array;
}

export function encodePayload(envelope: Envelope): Uint8Array {
	return encodeCbor([
		VERSION,
		envelope.network,
		envelope.from,
		envelope.incarnation,
		envelope.sequence,
		envelope.epoch,
		BODY_KINDS.indexOf(envelope.kind),
		bodyTuple(envelope),
	]);
}

/** Throws `bad-cbor`, `bad-bitfield`, `bad-address`, `bad-params`. */
export function decodePayload(payload: Uint8Array): Envelope {
	const [version, network, from, incarnation, sequence, epoch, kind, body] = cborTuple(
		decodeCbor(payload, limits.gossipBytes, 'envelope payload'),
		8,
		'envelope payload',
	);
	cborInteger(version, VERSION, VERSION, 'version');
	return {
		network: cborText(network, limits.networkNameChars, 'network'),
		from: cborNodeId(from, 'sender'),
		incarnation: cborInteger(incarnation, 0, U32_MAX, 'incarnation'),
		sequence: cborInteger(sequence, 0, U53_MAX, 'sequence'),
		epoch: cborEpoch(epoch, 'epoch'),
		...readBody(cborName(kind, BODY_KINDS, 'kind'), body),
	};
}

/** The bytes that the sender signs. */
export function envelopeSigningBytes(payload: Uint8Array): Uint8Array {
	return concatBytes(SIGNING_PREFIX, payload);
}

/** Encodes and signs an envelope. `sign` uses the author's Ed25519 key. */
export function sealEnvelope(envelope: Envelope, sign: (bytes: Uint8Array) => Uint8Array): Uint8Array {
	const payload = encodePayload(envelope);
	return encodeCbor([payload, sign(envelopeSigningBytes(payload))]);
}

/** Throws the codes of `decodePayload`. The signature is not checked. */
export function decodeEnvelope(bytes: Uint8Array): DecodedEnvelope {
	const [rawPayload, signature] = cborTuple(decodeCbor(bytes, limits.gossipBytes, 'envelope'), 2, 'envelope');
	const payload = cborBytes(rawPayload, 1, limits.gossipBytes, 'payload');
	return {
		envelope: decodePayload(payload),
		signingBytes: envelopeSigningBytes(payload),
		signature: cborBytes(signature, SIGNATURE_BYTES, SIGNATURE_BYTES, 'signature'),
	};
}

function bodyTuple(envelope: EnvelopeBody): readonly unknown[] {
	switch (envelope.kind) {
		case 'ann':
			return announcementTuple(envelope.body);
		case 'rec':
			return recordTuple(envelope.body);
		case 'res':
			return resultTuple(envelope.body);
		case 'sub':
			return submissionTuple(envelope.body);
		case 'tomb':
			return tombstoneTuple(envelope.body);
		case 'ref':
			return refusalTuple(envelope.body);
		case 'hold':
			return holdingsTuple(envelope.body);
		case 'ext':
			return extensionTuple(envelope.body);
	}
}

function readBody(kind: EnvelopeBody['kind'], body: unknown): EnvelopeBody {
	switch (kind) {
		case 'ann':
			return { kind, body: readAnnouncement(body) };
		case 'rec':
			return { kind, body: readRecord(body) };
		case 'res':
			return { kind, body: readResult(body) };
		case 'sub':
			return { kind, body: readSubmission(body) };
		case 'tomb':
			return { kind, body: readTombstone(body) };
		case 'ref':
			return { kind, body: readRefusal(body) };
		case 'hold':
			return { kind, body: readHoldings(body) };
		case 'ext':
			return { kind, body: readExtension(body) };
	}
}

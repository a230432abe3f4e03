/**
 * Members share their state as signed statements, such as a heartbeat or a finished proof. Each travels in an envelope:
 * [payload, signature], signed with a domain separation prefix. This module only encodes and decodes. The receiver must
 * check the network, membership, quota and signature.
 */
import { utf8ToBytes } from '@noble/hashes/utils.js';
import { limits } from '../../domain/limits.ts';
import { encodeCbor } from '../cbor.ts';
import { ANNOUNCEMENT, TOMBSTONE } from './announcement.ts';
import { EXTENSION } from './extension.ts';
import { RECORD } from './record.ts';
import { HOLDINGS, REFUSAL, RESULT } from './result.ts';
import { SUBMISSION } from './submission.ts';
import * as wire from './wire.ts';

const VERSION = 1;
const SIGNATURE_BYTES = 64;
const SIGNING_PREFIX = utf8ToBytes('poster-node/envelope/1\0');

/** The position is the wire code. Released nodes reject unknown kinds, so add new statements as an `Extension`. */
const BODIES = {
	ann: ANNOUNCEMENT,
	rec: RECORD,
	res: RESULT,
	sub: SUBMISSION,
	tomb: TOMBSTONE,
	ref: REFUSAL,
	hold: HOLDINGS,
	ext: EXTENSION,
};
type Bodies = wire.Values<typeof BODIES>;
type BodyKind = keyof Bodies;
export const BODY_KINDS = Object.keys(BODIES) as readonly BodyKind[];
export type EnvelopeBody = { [Kind in BodyKind]: { readonly kind: Kind; readonly body: Bodies[Kind] } }[BodyKind];

/** The head identifies the author of a statement and orders the author's statements. */
const HEAD_FIELDS = {
	network: wire.text(limits.networkNameChars),
	from: wire.node,
	/** One higher at each start of the node. */
	incarnation: wire.u32,
	/** Strictly rising within an incarnation. */
	sequence: wire.u53,
	/** The author's current epoch, or -1 if unknown. */
	epoch: wire.epoch,
};

export type Envelope = wire.Values<typeof HEAD_FIELDS> & EnvelopeBody;
const ENVELOPE = wire.convert(
	wire.tuple({
		version: wire.integer(VERSION, VERSION),
		...HEAD_FIELDS,
		kind: wire.oneOf(BODY_KINDS),
		body: wire.unknown,
	}),
	({ network, from, incarnation, sequence, epoch, kind, body }) =>
		({ network, from, incarnation, sequence, epoch, kind, body: BODIES[kind].read(body, kind) }) as Envelope,
	(envelope) => {
		const format: wire.Format<unknown> = BODIES[envelope.kind];
		return { version: VERSION, ...envelope, body: format.write(envelope.body) };
	},
);

const PAYLOAD = wire.message('envelope payload', limits.gossipBytes, ENVELOPE);
const SEALED = wire.message(
	'envelope',
	limits.gossipBytes,
	wire.tuple({ payload: wire.bytes(1, limits.gossipBytes), signature: wire.bytes(SIGNATURE_BYTES) }),
);

/**
 * A statement and its signed bytes. `raw` is null for local statements: signing is deterministic, so the node can
 * reproduce the bytes when it sends them.
 */
export interface Statement<E extends Envelope = Envelope> {
	readonly envelope: E;
	readonly raw: Uint8Array | null;
}

export interface DecodedEnvelope {
	readonly envelope: Envelope;
	/** The bytes that `envelope.from` signed. */
	readonly signingBytes: Uint8Array;
	readonly signature: Uint8Array;
}

/**
 * Encodes a statement for the core's store. Unlike `sealEnvelope`, it does not validate the fields, because an error
 * that is thrown inside the core stops the node.
 */
export function encodePayload(envelope: Envelope): Uint8Array {
	return encodeCbor(ENVELOPE.write(envelope));
}

/** Throws `bad-cbor`, `bad-bitfield`, `bad-address`, `bad-params`. */
export const decodePayload = PAYLOAD.decode;

/** The bytes that the sender signs. They come from Node's buffer pool, which is faster, so do not keep them. */
export function envelopeSigningBytes(payload: Uint8Array): Uint8Array {
	return Buffer.concat([SIGNING_PREFIX, payload]);
}

/** Encodes and signs an envelope. `sign` uses the author's Ed25519 key. Throws the codes of `decodePayload`. */
export function sealEnvelope(envelope: Envelope, sign: (bytes: Uint8Array) => Uint8Array): Uint8Array {
	const payload = PAYLOAD.encode(envelope);
	return SEALED.encode({ payload, signature: sign(envelopeSigningBytes(payload)) });
}

/** Throws the codes of `decodePayload`. The signature is not checked. */
export function decodeEnvelope(bytes: Uint8Array): DecodedEnvelope {
	const { payload, signature } = SEALED.decode(bytes);
	return { envelope: decodePayload(payload), signingBytes: envelopeSigningBytes(payload), signature };
}

/** Encodes each envelope once and freezes it, because all receivers share it. */
import { isDeepStrictEqual } from 'node:util';
import { decodeEnvelope, type Envelope, sealEnvelope } from '../../../src/codec/mesh/envelope.ts';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import type { SimNode } from './node.ts';
import { envelopeSignature } from './proofs.ts';

export interface Sealed {
	readonly envelope: Envelope;
	readonly raw: Uint8Array;
}

/** Envelopes are decoded to check the round trip. Of the many heartbeat records, only one in this many is. */
const READ_EVERY = 16;
const LEAN_READ_EVERY = 256;
const FULL_RECORD = new Uint8Array(4_096);

const sealed = new WeakMap<Envelope, Sealed>();

/** Seals one of the machine's envelopes. Throws if it does not round-trip. */
export function sealOwn(node: Pick<SimNode, 'index' | 'world'>, envelope: Envelope): Sealed {
	const known = sealed.get(envelope);
	if (known !== undefined) return known;
	const { isLean } = node.world.plan;
	const isRead = envelope.kind !== 'rec' || envelope.sequence % (isLean ? LEAN_READ_EVERY : READ_EVERY) === 0;
	// Records are never stored, and a receiver uses only the size of their bytes.
	const isSkipped = isLean && !isRead;
	const raw = isSkipped ? FULL_RECORD : sealEnvelope(envelope, () => envelopeSignature(node.index));
	if (isRead && !isDeepStrictEqual(decodeEnvelope(raw).envelope, envelope)) {
		throw new Error(`an envelope of kind ${envelope.kind} does not say what its sender said`);
	}
	const made = { envelope: freeze(envelope), raw };
	sealed.set(envelope, made);
	return made;
}

/** Bytes cannot be frozen, and bitfields cannot be changed. */
function freeze<T>(value: T): T {
	if (typeof value !== 'object' || value === null || value instanceof Uint8Array || value instanceof Bitfield) {
		return value;
	}
	if (Object.isFrozen(value)) return value;
	// Iterate arrays directly, without listing their keys.
	for (const member of Array.isArray(value) ? value : Object.values(value)) {
		if (typeof member === 'object') freeze(member);
	}
	return Object.freeze(value);
}

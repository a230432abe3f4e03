/**
 * The response of `/poster/peers/1`. Its addresses are unverified hints.
 *
 * dag-cbor [clone: bytes(64) | null, [[peer id: text, [multiaddr: text, ...]], ...]]
 */
import { decode, encode } from '@ipld/dag-cbor';
import { PosterError } from '../../../domain/errors.ts';
import { type NodeId, nodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { PROOF_BYTES } from './clone-watch.ts';

export interface KnownPeer {
	readonly id: NodeId;
	readonly addresses: readonly string[];
}

export interface PeerAnswer {
	/** Proof that another process uses the requester's identity. */
	readonly clone: Uint8Array | null;
	readonly peers: readonly KnownPeer[];
}

/** Each peer's share of `peerExchangeBytes`. One share is reserved for the other fields. */
const PEER_BYTES = Math.floor(limits.peerExchangeBytes / (limits.connections + 1));
/** CBOR header bytes of a peer's two lists, and of one string. */
const LIST_BYTES = 2;
const TEXT_BYTES = 3;

/** Drops the last addresses of a peer that exceeds its share. */
export function encodePeerAnswer({ clone, peers }: PeerAnswer): Uint8Array {
	const known = peers.slice(0, limits.connections).map(({ id, addresses }) => {
		let bytes = LIST_BYTES + TEXT_BYTES + id.length;
		const fits = (text: string): boolean => {
			bytes += TEXT_BYTES + Buffer.byteLength(text);
			return bytes <= PEER_BYTES;
		};
		return [id, addresses.slice(0, limits.peerAddresses).filter(fits)];
	});
	return encode([clone, known]);
}

/** Throws `stream-bad-request`. */
export function decodePeerAnswer(bytes: Uint8Array): PeerAnswer {
	const bad = (cause?: unknown): PosterError =>
		new PosterError('stream-bad-request', 'malformed peer exchange response', { cause });
	let value: unknown;
	try {
		value = decode(bytes);
	} catch (error) {
		throw bad(error);
	}
	if (!Array.isArray(value) || !Array.isArray(value[1])) throw bad();
	const clone: unknown = value[0];
	if (clone !== null && !(clone instanceof Uint8Array && clone.byteLength === PROOF_BYTES)) throw bad();
	if (value[1].length > limits.connections) throw bad();
	const peers = value[1].map((entry: unknown): KnownPeer => {
		if (!Array.isArray(entry) || !Array.isArray(entry[1])) throw bad();
		const id: unknown = entry[0];
		const addresses: unknown[] = entry[1];
		if (typeof id !== 'string' || id.length > limits.peerIdChars) throw bad();
		if (addresses.length > limits.peerAddresses || !addresses.every((text) => typeof text === 'string')) throw bad();
		// An overlong address is dropped without a penalty, because the responder only relays it.
		return { id: nodeId(id), addresses: addresses.filter((text) => text.length <= limits.multiaddrChars) };
	});
	return { clone, peers };
}

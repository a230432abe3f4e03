/**
 * The response of `/poster/peers/1`. Its addresses are unverified hints.
 *
 * dag-cbor [clone: bytes(64) | null, [[peer id: text, [multiaddr: text, ...]], ...]]
 */
import { decode, encode } from '@ipld/dag-cbor';
import { cborBytes, cborList, cborText } from '../../../codec/cbor.ts';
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
	try {
		const [clone, peers] = cborList(decode(bytes), Infinity, 'response');
		return {
			clone: clone === null ? null : cborBytes(clone, PROOF_BYTES, PROOF_BYTES, 'clone proof'),
			peers: cborList(peers, limits.connections, 'peers').map(readPeer),
		};
	} catch (cause) {
		throw new PosterError('stream-bad-request', 'malformed peer exchange response', { cause });
	}
}

function readPeer(entry: unknown): KnownPeer {
	const [id, listed] = cborList(entry, Infinity, 'peer');
	const texts = cborList(listed, limits.peerAddresses, 'addresses').map((text) => cborText(text, Infinity, 'address'));
	// An overlong address is dropped without a penalty, because the responder only relays it.
	const addresses = texts.filter((text) => text.length <= limits.multiaddrChars);
	return { id: nodeId(cborText(id, limits.peerIdChars, 'peer id')), addresses };
}

/**
 * Chooses the members that store a key's records: the running ones that are closest to it by Kademlia's XOR distance.
 * The roster names every member, so a node computes them without a query, and reaches them in one hop.
 */

import { createHash } from 'node:crypto';
import { peerIdFromString } from '@libp2p/peer-id';
import type { CID } from 'multiformats/cid';
import type { NodeId } from '../../../domain/ids.ts';
import type { RunningPeer } from '../../../ports/directory.ts';

/** Each keeper costs a publisher a connection. Few are enough, because a lost keeper is replaced within seconds. */
export const KEEPERS = 3;

interface Candidate extends RunningPeer {
	readonly position: bigint;
}

export class Keepers {
	#candidates: readonly Candidate[] = [];
	/** The members that have turned the DHT off, with the incarnation that showed it. Bounded by the roster. */
	readonly #withoutDht = new Map<NodeId, number>();
	/** The results of `of` since the last change. */
	#chosen = new WeakMap<CID, readonly RunningPeer[]>();

	setPeers(peers: readonly RunningPeer[]): void {
		const known = new Map(this.#candidates.map(({ id, position }) => [id, position]));
		this.#candidates = peers.map((peer) => ({
			...peer,
			position: known.get(peer.id) ?? positionOf(peerIdFromString(peer.id).toMultihash().bytes),
		}));
		this.#chosen = new WeakMap();
	}

	/** Passes over the member until it restarts. */
	exclude({ id, incarnation }: RunningPeer): void {
		this.#withoutDht.set(id, incarnation);
		this.#chosen = new WeakMap();
	}

	of(key: CID): readonly RunningPeer[] {
		return this.#chosen.getOrInsertComputed(key, () => this.#closestTo(positionOf(key.multihash.bytes)));
	}

	#closestTo(target: bigint): readonly RunningPeer[] {
		return this.#candidates
			.filter(({ id, incarnation }) => this.#withoutDht.get(id) !== incarnation)
			.sort((a, b) => ((a.position ^ target) < (b.position ^ target) ? -1 : 1))
			.slice(0, KEEPERS);
	}
}

/** As in kad-dht. */
function positionOf(multihash: Uint8Array): bigint {
	return BigInt(`0x${createHash('sha256').update(multihash).digest('hex')}`);
}

/**
 * libp2p's peer store accepts any address from identify and the DHT. This wrapper keeps only members and bounds the
 * number and length of their addresses. Certified addresses have priority, then the newest.
 */
import { type Address, KEEP_ALIVE, type Peer, type PeerData, type PeerId, type PeerStore } from '@libp2p/interface';
import { nodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { isShort } from './addresses.ts';
import type { Membership } from './membership.ts';

export function boundPeerStore(store: PeerStore, self: PeerId, membership: Membership): void {
	const { merge, patch, save } = store;
	const isMember = (peer: PeerId): boolean => peer.equals(self) || membership.has(nodeId(peer.toString()));
	store.save = async (peer, data, options) =>
		isMember(peer) ? await save.call(store, peer, bounded(data), options) : unknownPeer(peer);
	store.patch = async (peer, data, options) =>
		isMember(peer) ? await patch.call(store, peer, bounded(data), options) : unknownPeer(peer);
	store.merge = async (peer, data, options) => {
		if (!isMember(peer)) return unknownPeer(peer);
		const merged = await merge.call(store, peer, bounded(data), options);
		if (merged.addresses.length <= limits.peerAddresses) return merged;
		// A merge adds to the stored addresses, so the sum can exceed the limit. A patch replaces them.
		const addresses = bestAddresses(merged.addresses, bounded(data));
		return await patch.call(store, peer, { addresses }, options);
	};
}

function bounded(data: PeerData): PeerData {
	const multiaddrs = data.multiaddrs?.filter(isShort).slice(0, limits.peerAddresses);
	const addresses = data.addresses?.filter(({ multiaddr }) => isShort(multiaddr)).slice(0, limits.peerAddresses);
	// The DHT tags its closest peers as keep-alive. libp2p would redial them without backoff and exceed their quota.
	const tags = data.tags && withoutKeepAlive(data.tags);
	return { ...data, ...(multiaddrs && { multiaddrs }), ...(addresses && { addresses }), ...(tags && { tags }) };
}

function withoutKeepAlive(tags: NonNullable<PeerData['tags']>): NonNullable<PeerData['tags']> {
	const entries = tags instanceof Map ? [...tags] : Object.entries(tags);
	return Object.fromEntries(entries.filter(([name]) => !name.startsWith(KEEP_ALIVE)));
}

function bestAddresses(all: readonly Address[], { multiaddrs: justAdded = [] }: PeerData): Address[] {
	const rank = ({ isCertified, multiaddr }: Address): number => {
		if (isCertified) return 0;
		return justAdded.some((added) => added.equals(multiaddr)) ? 1 : 2;
	};
	return all.toSorted((a, b) => rank(a) - rank(b)).slice(0, limits.peerAddresses);
}

/** The record returned for a non-member. */
function unknownPeer(id: PeerId): Peer {
	return { id, addresses: [], protocols: [], metadata: new Map(), tags: new Map() };
}

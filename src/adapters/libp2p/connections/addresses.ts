/** Multiaddr helpers. */
import type { Address } from '@libp2p/interface';
import type { Multiaddr } from '@multiformats/multiaddr';
import { CODE_P2P, multiaddr } from '@multiformats/multiaddr';
import { PosterError } from '../../../domain/errors.ts';
import { type NodeId, nodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';

/** Throws `mesh-bad-address`. */
export function parseAddress(text: string): Multiaddr {
	try {
		return multiaddr(text);
	} catch (cause) {
		throw new PosterError('mesh-bad-address', `not a multiaddr: ${text}`, {
			cause,
			advice: 'Use the form /ip4/192.0.2.1/tcp/4001/p2p/12D3KooW…',
		});
	}
}

export function peerOf(address: Multiaddr): NodeId | undefined {
	const id = address.getComponents().findLast(({ code }) => code === CODE_P2P)?.value;
	return id === undefined ? undefined : nodeId(id);
}

/** Peers drop longer addresses. */
export function isShort(address: Multiaddr): boolean {
	return withoutPeer(address).toString().length <= limits.multiaddrChars;
}

export function withoutPeer(address: Multiaddr): Multiaddr {
	return address.decapsulateCode(CODE_P2P);
}

/** Puts addresses from the member's signed peer record first. */
export function signedFirst(addresses: readonly Address[]): readonly Multiaddr[] {
	const sorted = addresses.toSorted((a, b) => Number(b.isCertified) - Number(a.isCertified));
	return sorted.map(({ multiaddr }) => multiaddr);
}

/** Multiaddrs: parsed, and with or without the peer id at their end. */
import type { Address } from '@libp2p/interface';
import type { Multiaddr } from '@multiformats/multiaddr';
import { CODE_P2P, multiaddr } from '@multiformats/multiaddr';
import { PosterError } from '../../../domain/errors.ts';
import { type NodeId, nodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';

/** Rejects text that is no multiaddr with `mesh-bad-address`. */
export function parseAddress(text: string): Multiaddr {
	try {
		return multiaddr(text);
	} catch (cause) {
		throw new PosterError('mesh-bad-address', `not a multiaddr: ${text}`, {
			cause,
			advice: 'write it like /ip4/192.0.2.1/tcp/4001/p2p/12D3KooW…',
		});
	}
}

/** The id at the end, if there is one. */
export function peerOf(address: Multiaddr): NodeId | undefined {
	const id = address.getComponents().findLast(({ code }) => code === CODE_P2P)?.value;
	return id === undefined ? undefined : nodeId(id);
}

/** Others take no longer ones. */
export function isShort(address: Multiaddr): boolean {
	return withoutPeer(address).toString().length <= limits.multiaddrChars;
}

export function withoutPeer(address: Multiaddr): Multiaddr {
	return address.decapsulateCode(CODE_P2P);
}

/** Those that the member signed itself go before what others told of it. */
export function signedFirst(addresses: readonly Address[]): readonly Multiaddr[] {
	const sorted = addresses.toSorted((a, b) => Number(b.isCertified) - Number(a.isCertified));
	return sorted.map(({ multiaddr }) => multiaddr);
}

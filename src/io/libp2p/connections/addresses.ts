/** Multiaddr helpers. */
import type { Address } from '@libp2p/interface';
import { CODE_P2P, type Multiaddr, multiaddr } from '@multiformats/multiaddr';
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

/** The IP address or DNS name. */
export function hostOf(address: string): string | undefined {
	return address.split('/')[2];
}

const LOOPBACK = /^\/ip(4\/127\.|6\/::1\/)/;
/** A host's default address on the bridges of Docker, libvirt, Podman and LXC. */
const BRIDGE = /^\/ip4\/(172\.(1[7-9]|2\d|3[01])\.0|192\.168\.122|10\.88\.0|10\.0\.3)\.1\//;

export function isLoopback(address: string): boolean {
	return LOOPBACK.test(address);
}

/** True for an address that other machines probably cannot reach. */
export function isHostOnly(address: string): boolean {
	return isLoopback(address) || BRIDGE.test(address);
}

/** Puts the addresses that have worked first, and host-only ones last. */
export function bestFirst(addresses: Iterable<string>, hasWorked: (address: string) => boolean): readonly string[] {
	const rank = (address: string): number => (hasWorked(address) ? -1 : Number(isHostOnly(address)));
	return [...new Set(addresses)].sort((a, b) => rank(a) - rank(b));
}

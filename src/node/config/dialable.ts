/** Addresses that a node can dial: it expects an identity there, not whoever answers. */
import { multiaddr } from '@multiformats/multiaddr';
import { publicKeyOf } from '../../adapters/identity/ed25519.ts';

/** A multiaddr with a whole peer id. */
export function isDialable(address: string): boolean {
	try {
		const ids = multiaddr(address)
			.getComponents()
			.flatMap(({ name, value }) => (name === 'p2p' ? [value ?? ''] : []));
		return ids.length > 0 && ids.every((id) => publicKeyOf(id) !== undefined);
	} catch (error) {
		if (!(error instanceof Error)) throw error;
		return false;
	}
}

/** A node dials only addresses that say which peer to expect. */
import { multiaddr } from '@multiformats/multiaddr';
import { publicKeyOf } from '../../adapters/identity/ed25519.ts';

/** True for a multiaddr with a valid peer id. */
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

/** Whether another machine can use the addresses that `start` and `roster invite` print. */
import { isHostOnly } from '../../io/libp2p/connections/addresses.ts';

/**
 * Says what to set if the node has only the addresses of loopback and of container bridges. That is so with the default
 * listen address on a LAN that has only IPv6.
 */
export function unreachableNotes(addresses: readonly string[]): string[] {
	if (addresses.length === 0 || !addresses.every(isHostOnly)) return [];
	return [
		'Other machines cannot reach this node. Before you add one, set [network] listen to an address that they can reach, such as "/ip6/::/tcp/4101" on a network with only IPv6, and restart the node.',
	];
}

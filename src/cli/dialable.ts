/** Validates peer addresses from the command line. They must include a peer id. */
import { isDialable } from '../node/config/dialable.ts';
import { usageError } from './exit.ts';

/** Throws `usage`. */
export function checkDialable(address: string, option: string): void {
	if (isDialable(address)) return;
	throw usageError(
		`${option} ${address} is not a multiaddr with a full peer id`,
		'Example: /ip4/192.0.2.1/tcp/4101/p2p/12D3KooW…',
	);
}

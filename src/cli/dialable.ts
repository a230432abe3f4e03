/** Addresses given on the command line: one without a peer id is of no use, since nodes dial identities. */
import { isDialable } from '../node/config/dialable.ts';
import { usageError } from './exit.ts';

/** Throws `usage`. */
export function checkDialable(address: string, option: string): void {
	if (isDialable(address)) return;
	throw usageError(
		`${option} ${address} is no multiaddr with a whole peer id`,
		'Example: /ip4/192.0.2.1/tcp/4101/p2p/12D3KooW…',
	);
}

/** Files in the home with one multiaddr per line. */

import { decodeText, parseList } from '../../../input/values.ts';
import type { AddressFile } from '../../../io/libp2p/connections/address-book.ts';
import { readSmallFile, writeFileAtomic } from './files.ts';

/** Size of the address file: 4,096 members with four addresses of about 100 characters. */
const REMEMBERED_BYTES = 4 * 1024 * 1024;

/** Empty when there is no such file. Rejects `file-too-long`, `file-io`. */
export async function readAddresses(path: string, maxBytes: number): Promise<readonly string[]> {
	const bytes = await readSmallFile(path, maxBytes);
	return bytes === undefined ? [] : parseList(decodeText(bytes), '\n');
}

/** Persists the members' last known addresses. */
export function addressFile(path: string): AddressFile {
	return {
		read: () => readAddresses(path, REMEMBERED_BYTES),
		write: (addresses) => writeFileAtomic(path, addresses.map((address) => `${address}\n`).join(''), 0o644),
	};
}

/** Files that contain an API token. */

import { isPosterError, PosterError } from '../../../../domain/errors.ts';
import { decodeText } from '../../../../input/values.ts';
import { parseToken } from '../../../../io/chain/rpc/endpoint-url.ts';
import { mounts } from '../../../../mounts/index.ts';
import { readSecretFile } from '../../home/files.ts';

const TOKEN_BYTES = 4096;

/** Rejects `chain-token`, `key-mode`, `file-io`. */
export async function readToken(path: string, command = 'lotus auth create-token --perm PERMISSION'): Promise<string> {
	const bytes = await readSecretFile(path, TOKEN_BYTES, mounts);
	try {
		return parseToken(decodeText(bytes ?? new Uint8Array()));
	} catch (error) {
		if (!isPosterError(error, 'bad-value')) throw error;
		const problem = bytes === undefined ? 'does not exist' : 'must contain exactly one token';
		throw new PosterError('chain-token', `${path} ${problem}`, {
			advice: `Save the output of \`${command}\` in this file.`,
			meta: { path },
		});
	}
}

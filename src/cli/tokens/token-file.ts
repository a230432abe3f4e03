/** Reads --token-file for a command that can also search the machine for a token. */
import { realpath, stat } from 'node:fs/promises';
import { isPosterError, PosterError } from '../../domain/errors.ts';
import { type GivenToken, readGivenToken } from '../../node/entry/tokens.ts';
import { shellCommand } from '../../text/shell.ts';
import type { Flags } from '../privileges/grant.ts';
import { askRoot } from '../privileges/index.ts';
import { printRemark } from '../terminal/output.ts';

/**
 * Under sudo, the command runs as the service's user, who must not get an admin token. So root reads the file, and has
 * the full node exchange an admin token for a weaker one (privileges/tokens.ts).
 *
 * If the file has no address, the only one may be `fullNodeUrl`, the node's first full node. A service that was taken
 * over could have forged it, so root refuses to send the token there. The command then does the first of these that it
 * can:
 * - It returns undefined, if a search of this machine finds a token for that full node.
 * - It uses the file as it is, if the home's owner can read it anyway.
 * - It rejects `chain-permission`, with a command by which the operator confirms the address.
 */
export async function givenToken(flags: Flags, fullNodeUrl: string | undefined): Promise<GivenToken | undefined> {
	const { tokenFile } = flags;
	if (tokenFile === undefined) return undefined;
	try {
		return await askRoot('weakenTokenFile', flags, fullNodeUrl);
	} catch (error) {
		if (!isPosterError(error, 'chain-permission') || fullNodeUrl === undefined) throw error;
		if ((await askRoot('findWeakTokens', flags, [fullNodeUrl])).length > 0) {
			printRemark(`${error.message}. The command uses a token that it has found on this machine.`);
			return undefined;
		}
		const readable = await readAsOwner(tokenFile).catch(() => undefined);
		if (readable !== undefined) return readable;
		const { origin } = new URL(fullNodeUrl);
		// The file may be Lotus's own, so it must stay as it is.
		const printWithAddress = shellCommand(['sudo', 'sed', `s|:.*||; 1s|[[:space:]]*$|:${origin}|`, tokenFile]);
		const repeatCommand = shellCommand(['sudo', 'poster-node', ...process.argv.slice(2), '--token-file', '/dev/stdin']);
		const advice = `Nothing was changed. If the token is for ${origin}, and that full node answers, run \`${printWithAddress} | ${repeatCommand}\`.`;
		throw new PosterError(error.code, error.message, { advice });
	}
}

/**
 * Opens the real path, because /dev/stdin could reach a file in a directory that this user may not enter. Undefined for
 * a pipe, which root has already read to its end.
 */
async function readAsOwner(file: string): Promise<GivenToken | undefined> {
	const path = await realpath(file);
	return (await stat(path)).isFile() ? readGivenToken(path) : undefined;
}

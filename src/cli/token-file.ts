/** Reads --token-file for a command that can also search the machine for a token. */
import { realpath, stat } from 'node:fs/promises';
import { isPosterError, PosterError } from '../domain/errors.ts';
import { type GivenToken, readGivenToken } from '../node/entry/tokens.ts';
import { shellCommand } from '../text/shell.ts';
import { printRemark } from './output.ts';
import type { Flags } from './privileges/grant.ts';
import { askRoot } from './privileges/index.ts';

/**
 * Root does not send an admin token to an address that only the node names, which is `first`. The command then goes on
 * with a token that the search finds, or with the file if the home's owner can read it anyway. Otherwise the operator
 * must confirm the address. Rejects `chain-permission`.
 */
export async function givenToken(flags: Flags, first: string | undefined): Promise<GivenToken | undefined> {
	const { tokenFile } = flags;
	if (tokenFile === undefined) return undefined;
	try {
		return await askRoot('weakenTokenFile', flags, first);
	} catch (error) {
		if (!isPosterError(error, 'chain-permission') || first === undefined) throw error;
		if ((await askRoot('findWeakTokens', flags, [first])).length > 0) {
			printRemark(`${error.message}. The command uses a token that it has found on this machine.`);
			return undefined;
		}
		const readable = await readAsOwner(tokenFile).catch(() => undefined);
		if (readable !== undefined) return readable;
		const { origin } = new URL(first);
		// The file may be Lotus's own, so it must stay as it is.
		const add = shellCommand(['sudo', 'sed', `s|:.*||; 1s|[[:space:]]*$|:${origin}|`, tokenFile]);
		const again = shellCommand(['sudo', 'poster-node', ...process.argv.slice(2), '--token-file', '/dev/stdin']);
		const advice = `Nothing was changed. If the token is for ${origin}, and that full node answers, run \`${add} | ${again}\`.`;
		throw new PosterError(error.code, error.message, { advice });
	}
}

/** It uses the real path, because /dev/stdin would lead past closed directories. Root has already emptied a pipe. */
async function readAsOwner(file: string): Promise<GivenToken | undefined> {
	const path = await realpath(file);
	return (await stat(path)).isFile() ? readGivenToken(path) : undefined;
}

/**
 * Finds the tokens of full nodes that this user can read on this machine.
 *
 * A node that only watches needs just a read token. `roster miner senders` needs one that can write, and `--borrow` one
 * that can sign. The token in a full node's repo is an admin token, so we weaken it: the full node that issued it
 * creates one with only the needed permission (mint.ts).
 *
 * There are two ways to get a token. `findTokens` searches the repos, the variables and the running programs. Or the
 * operator gives one with --token-file: `readGivenToken` reads it, `weakenGivenToken` exchanges it, and `fullNodesFor`
 * says which of the node's full nodes it is for.
 */
import { readFile } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { expected, isPosterError, PosterError } from '../../../domain/errors.ts';
import { decodeText } from '../../../input/values.ts';
import type { Permission } from '../../../io/chain/checks/permissions.ts';
import { parseApiInfo, parseToken } from '../../../io/chain/rpc/endpoint-url.ts';
import { isSameServer } from '../../../io/chain/rpc/same-server.ts';
import { fileError } from '../../base/home/files.ts';
import { callersFolder } from '../../base/home/location.ts';
import type { Endpoint } from '../../programs/common/findings.ts';
import { minerProcesses, procFolder } from '../../programs/common/processes.ts';
import { PROCESS_NAMES } from '../../programs/index.ts';
import { daemonsOf, localFullNodes } from '../discovery/sources.ts';
import { claimedPermissions, mintToken, tokenOf } from './mint.ts';

export interface FoundToken {
	/** One of the URLs that were asked for. */
	readonly url: string;
	readonly token: string;
}

/**
 * Returns tokens that may have this permission at these full nodes. An admin token is exchanged for one that has no
 * more than that. A token is sent only to the address that it was found with, and returned only for that server.
 */
export async function findTokens(
	urls: readonly string[],
	permission: Permission,
	env: NodeJS.ProcessEnv,
): Promise<FoundToken[]> {
	const found = (await localEndpoints(env)).map(async (endpoint) => {
		const matching = [...new Set(urls)].filter((url) => isSameServer(url, endpoint.url));
		const token = matching.length > 0 ? await weakestToken(endpoint, permission).catch(expected) : undefined;
		return typeof token === 'string' ? matching.map((url) => ({ url, token })) : [];
	});
	return distinct((await Promise.all(found)).flat());
}

/** The content of --token-file. */
export interface GivenToken {
	readonly token: string;
	readonly address: string | undefined;
}

/**
 * The full nodes that a given token is for: those at its address, or else the first. An unknown address counts as none,
 * because `lotus auth api-info` prints the one that the daemon listens on, such as 0.0.0.0.
 */
export function fullNodesFor<T extends { readonly label: string; readonly isFirst: boolean }>(
	{ address }: GivenToken,
	fullNodes: readonly T[],
): T[] {
	const named = fullNodes.filter(({ label }) => address !== undefined && isSameServer(label, address));
	return named.length > 0 ? named : fullNodes.filter(({ isFirst }) => isFirst);
}

/**
 * Reads --token-file, which may be a pipe. `address` is the full node that the file itself names. `issuer` is that
 * address, or else that of the repo whose `token` file this is.
 */
export async function readGivenToken(file: string): Promise<GivenToken & { readonly issuer: string | undefined }> {
	const text = decodeText(await readFile(file).catch((error: unknown) => Promise.reject(fileError(file, error))));
	const token = parseToken(text);
	// `parseToken` strips everything else, so a remainder after the token is its address.
	const address = text.includes(`${token}:`) || text.includes(':/') ? parseApiInfo(text).href : undefined;
	const repoEndpoints = basename(file) === 'token' ? await localFullNodes({ LOTUS_PATH: resolve(dirname(file)) }) : [];
	return { token, address, issuer: address ?? (await issuerAmong(repoEndpoints, token)) };
}

/**
 * Exchanges an admin token at the address that its file or its repo names, or else at `trusted`. If that fails, it
 * returns the admin token, which the operator has chosen. Set `mustWeaken` if the token goes to another user: a failure
 * then rejects `chain-permission`.
 */
export async function weakenGivenToken(
	{ token, address, issuer }: Awaited<ReturnType<typeof readGivenToken>>,
	permission: Permission,
	options: { readonly env: NodeJS.ProcessEnv; readonly mustWeaken: boolean; readonly trusted?: string | undefined },
): Promise<GivenToken> {
	if (!claimedPermissions(token)?.includes('admin')) return { token, address };
	const issuerUrl = issuer ?? (await issuerAmong(await localEndpoints(options.env), token));
	let failure = 'the file does not name its full node';
	for (const url of new Set([issuerUrl, options.trusted].filter((one) => one !== undefined))) {
		const weak = await mintToken(url, token, permission).catch(expected);
		if (typeof weak === 'string') return { token: weak, address: url === issuerUrl ? address : url };
		failure = weak.message;
	}
	if (!options.mustWeaken) return { token, address };
	throw new PosterError('chain-permission', `--token-file has an admin token, which cannot be exchanged: ${failure}`, {
		advice: `Nothing was changed. Write TOKEN:URL into the file, or the output of \`lotus auth create-token --perm ${permission}\`.`,
	});
}

/**
 * Exchanges an admin token at `url`, and otherwise returns the token as it is. The node names that address, so pass
 * only a token that the node's user can read anyway.
 */
export async function weakenAt(url: string, token: string, permission: Permission): Promise<string> {
	const weak = await weakestToken({ url: `${token}:${parseApiInfo(url).href}` }, permission).catch(expected);
	return typeof weak === 'string' ? weak : token;
}

/** The address of the endpoint that has this very token. */
async function issuerAmong(endpoints: readonly Endpoint[], token: string): Promise<string | undefined> {
	for (const endpoint of endpoints) {
		if ((await tokenOf(endpoint).catch(expected)) === token) return parseApiInfo(endpoint.url).href;
	}
	return undefined;
}

/**
 * The endpoint's token, or a weaker one in place of an admin token. Undefined if it has none, or one that is too weak.
 */
async function weakestToken(endpoint: Endpoint, permission: Permission): Promise<string | undefined> {
	const token = await tokenOf(endpoint);
	if (token === undefined) return undefined;
	const claimed = claimedPermissions(token);
	if (claimed?.includes('admin')) return mintToken(endpoint.url, token, permission);
	return claimed?.includes(permission) === false ? undefined : token;
}

/** Under sudo, the shell's variables and home are gone. The running programs still name their repos and tokens. */
async function localEndpoints(env: NodeJS.ProcessEnv): Promise<Endpoint[]> {
	const processes = await minerProcesses(procFolder(env), PROCESS_NAMES, undefined, { withDaemons: true });
	const caller = callersFolder();
	const lists = [
		localFullNodes(env),
		...(caller === undefined ? [] : [localFullNodes({ LOTUS_PATH: join(caller, '.lotus') })]),
		...processes.map(daemonsOf),
		// A program's variable may have a weak token, while its repo has the admin token.
		...processes.map((one) => daemonsOf({ ...one, env: { ...one.env, FULLNODE_API_INFO: '' } })),
	];
	const read = await Promise.all(lists.map((list) => list.catch(expected)));
	return distinct(read.flatMap((list) => (isPosterError(list) ? [] : list)));
}

function distinct<T>(items: readonly T[]): T[] {
	return [...new Map(items.map((item) => [JSON.stringify(item), item])).values()];
}

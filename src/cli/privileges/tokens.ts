/**
 * Root's requests for tokens. Root can read the admin token of a full node, and has that full node exchange it for a
 * weaker one.
 *
 * The node says for which full nodes it wants a token. It never chooses where an admin token is sent, because it could
 * name a server of its own.
 */

import { isSameServer } from '../../io/chain/rpc/same-server.ts';
import { isLoopback } from '../../miner-protocols/listen.ts';
import {
	claimedPermissions,
	type FoundToken,
	findTokens,
	type GivenToken,
	readGivenToken,
	weakenGivenToken,
} from '../../node/entry/tokens.ts';
import { addressesIn, serviceVariables } from './environment.ts';
import type { Flags, Grant } from './grant.ts';

/** Only a rescue gets a token that can sign. */
function permissionOf({ borrow }: Flags): 'sign' | 'write' {
	return borrow ? 'sign' : 'write';
}

/** Only its admin token shows the workers of the miner software. The node gets the list, and not the token. */
export async function listWorkers() {
	return (await import('../../node/entry/setup.ts')).findWorkerLists(process.env);
}

/** The full nodes for which a rescue would find a token. `doctor` gets none of them. */
export async function findSigners(_: Grant, urls: readonly string[]): Promise<string[]> {
	return (await findTokens(urls, 'sign', process.env)).map(({ url }) => url);
}

/** Searches this machine for tokens of these full nodes. Without --borrow, it drops any that may be able to sign. */
export async function findWeakTokens({ flags }: Grant, urls: readonly string[]): Promise<FoundToken[]> {
	const found = await findTokens(urls, permissionOf(flags), process.env);
	return found.filter(({ token }) => flags.borrow || claimedPermissions(token)?.includes('sign') === false);
}

/**
 * Reads --token-file, and exchanges an admin token for a weaker one. Any other token is returned as it is. If the
 * exchange fails, a command that has become the home's `owner` fails too. Any other keeps the admin token.
 *
 * `fullNodeUrl` is the node's first full node. Root trusts that address only if its own FULLNODE_API_INFO or the unit's
 * has it too, because the service can change neither.
 */
export async function weakenTokenFile({ flags, owner }: Grant, fullNodeUrl: string | undefined): Promise<GivenToken> {
	const given = await readGivenToken(flags.tokenFile ?? '');
	// `lotus auth api-info` on another machine may print 0.0.0.0, which reads as loopback here. So only an address other
	// than loopback settles which full node the token is for.
	const hasCertainAddress = given.issuer !== undefined && !isLoopback(new URL(given.issuer).hostname);
	const variables = owner === undefined || hasCertainAddress ? [] : [process.env, await serviceVariables(flags.home)];
	const trustedUrls = variables.flatMap((env) => addressesIn(env['FULLNODE_API_INFO'] ?? '', 'v1'));
	const trusted = trustedUrls.find((url) => fullNodeUrl !== undefined && isSameServer(url, fullNodeUrl));
	return weakenGivenToken(given, permissionOf(flags), { env: process.env, mustWeaken: owner !== undefined, trusted });
}

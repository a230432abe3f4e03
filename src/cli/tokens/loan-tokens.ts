/**
 * Collects the tokens that `--borrow` brings to the chain nodes. `doctor` runs the same search beforehand.
 *
 * To borrow a key, a chain node needs a token that can sign at the full node with that key. Each `WalletRow` is one
 * full node of one member, and its `label` is that full node's URL without secrets.
 */

import { isLoopback } from '../../miner-protocols/listen.ts';
import { fullNodesFor, type WalletRow, weakenAt } from '../../node/entry/tokens.ts';
import type { Flags } from '../privileges/grant.ts';
import { askRoot } from '../privileges/index.ts';
import { givenToken } from './token-file.ts';

interface LoanToken extends Pick<WalletRow, 'member' | 'label'> {
	readonly token: string;
}

/** Another member's loopback address is not this machine. */
function isReachable({ self, label }: WalletRow): boolean {
	return self || !isLoopback(new URL(label).hostname);
}

function reachableUrls(wallets: readonly WalletRow[]): string[] {
	return wallets.filter(isReachable).map(({ label }) => label);
}

/** The full nodes for which a rescue would find a token on this machine. */
export async function walletsInReach(flags: Flags, wallets: readonly WalletRow[]): Promise<WalletRow[]> {
	const found = await askRoot('findSigners', flags, reachableUrls(wallets));
	return wallets.filter(isReachable).filter(({ label }) => found.includes(label));
}

async function tokensInReach(flags: Flags, wallets: readonly WalletRow[]): Promise<LoanToken[]> {
	const found = await askRoot('findWeakTokens', flags, reachableUrls(wallets));
	return wallets
		.filter(isReachable)
		.flatMap(({ member, label }) => found.flatMap(({ url, token }) => (url === label ? { member, label, token } : [])));
}

/**
 * The tokens for `POST /borrow`: those that a search of this machine finds, and that of --token-file.
 *
 * Each of `tokens` names its member and full node. `token` names neither, and goes to the first full node of the first
 * member that is asked. The token of --token-file is sent that way, unless the file has the address of a fallback.
 */
export async function loanTokens(
	wallets: readonly WalletRow[],
	options: Flags,
): Promise<{ token?: string; tokens: LoanToken[] }> {
	const flags = { ...options, borrow: true };
	const localWallet = wallets.find(({ self }) => self);
	const given = await givenToken(flags, (localWallet ?? wallets[0])?.label);
	if (given === undefined) return { tokens: await tokensInReach(flags, wallets) };
	const matching = fullNodesFor(given, wallets);
	const isForFallback = matching.some(({ isFirst }) => !isFirst);
	// If this machine can reach the token's full node, exchange an admin token there for one that can only sign.
	const issuer = isForFallback ? matching.find(isReachable) : localWallet;
	const token = issuer === undefined ? given.token : await weakenAt(issuer.label, given.token, 'sign');
	const found = await tokensInReach(flags, wallets);
	if (!isForFallback) return { token, tokens: found };
	// One member's fallback can be another's first full node. Both then get the token.
	return { tokens: [...matching.map(({ member, label }) => ({ member, label, token })), ...found] };
}

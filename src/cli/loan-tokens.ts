/** Collects the tokens that `--borrow` brings to the chain nodes. `doctor` runs the same search beforehand. */
import { readFile } from 'node:fs/promises';
import { expected } from '../domain/errors.ts';
import { parseApiInfo, parseToken } from '../io/chain/endpoint-url.ts';
import { isSameServer } from '../io/chain/same-server.ts';
import { fileError } from '../node/entry/home.ts';
import { claimedPermissions, findTokens, mintToken, type WalletRow } from '../node/entry/tokens.ts';

export interface LoanToken extends Pick<WalletRow, 'member' | 'label'> {
	readonly token: string;
}

/** Another member's loopback address is not this machine. */
function isReachable({ self, label }: WalletRow): boolean {
	return self || !/^(localhost|127\.[\d.]+|\[::1\])$/.test(new URL(label).hostname);
}

export async function tokensInReach(wallets: readonly WalletRow[]): Promise<LoanToken[]> {
	const reachable = wallets.filter(isReachable);
	const found = await findTokens(
		reachable.map(({ label }) => label),
		'sign',
		process.env,
	);
	return reachable.flatMap(({ member, label }) =>
		found.flatMap(({ url, token }) => (url === label ? { member, label, token } : [])),
	);
}

/** The tokens of a request to borrow. The one in `file` goes to the first full node, unless the file names a fallback. */
export async function loanTokens(
	wallets: readonly WalletRow[],
	file: string | undefined,
): Promise<{ token?: string; tokens: LoanToken[] }> {
	if (file === undefined) return { tokens: await tokensInReach(wallets) };
	// The file may be a pipe.
	const text = await readFile(file, 'utf8').catch((error: unknown) => Promise.reject(fileError(file, error)));
	const given = parseToken(text);
	const address = text.includes(':/') ? parseApiInfo(text).href : undefined;
	const named = wallets.filter(
		({ label, isFirst }) => !isFirst && address !== undefined && isSameServer(label, address),
	);
	const issuer = named.length > 0 ? named.find(isReachable) : wallets.find(({ self }) => self);
	const token = await weakened(given, issuer);
	const found = await tokensInReach(wallets);
	if (named.length === 0) return { token, tokens: found };
	return { tokens: [...named.map(({ member, label }) => ({ member, label, token })), ...found] };
}

/** The operator has chosen this token, so it is used as it is if this machine cannot exchange it. */
async function weakened(token: string, issuer: WalletRow | undefined): Promise<string> {
	if (issuer === undefined || !claimedPermissions(token)?.includes('admin')) return token;
	const minted = await mintToken(issuer.label, token, 'sign').catch(expected);
	return typeof minted === 'string' ? minted : token;
}

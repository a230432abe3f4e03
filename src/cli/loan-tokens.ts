/** Collects the tokens that `--borrow` brings to the chain nodes. `doctor` runs the same search beforehand. */
import { isLoopback } from '../compat/listen.ts';
import { isSameServer } from '../io/chain/same-server.ts';
import { findTokens, readGivenToken, type WalletRow, weakenGivenToken } from '../node/entry/tokens.ts';

export interface LoanToken extends Pick<WalletRow, 'member' | 'label'> {
	readonly token: string;
}

/** Another member's loopback address is not this machine. */
function isReachable({ self, label }: WalletRow): boolean {
	return self || !isLoopback(new URL(label).hostname);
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
	const { token: given, address } = await readGivenToken(file);
	const matching = wallets.filter(({ label }) => address !== undefined && isSameServer(label, address));
	// One member's fallback can be another's first full node. Both then get the token.
	const named = matching.some(({ isFirst }) => !isFirst) ? matching : [];
	const issuer = named.length > 0 ? named.find(isReachable) : wallets.find(({ self }) => self);
	const token = issuer === undefined ? given : await weakenGivenToken(given, issuer.label, 'sign');
	const found = await tokensInReach(wallets);
	if (named.length === 0) return { token, tokens: found };
	return { tokens: [...named.map(({ member, label }) => ({ member, label, token })), ...found] };
}

/**
 * A chain node's side of `--borrow`. It finds a token that can sign for each of its full nodes, and chooses a key from
 * their wallets for each miner (choose-key.ts). It then records the loan (loan.ts), adds the full node's wallet to its
 * config and reloads.
 *
 * A full node's `label` is its URL without secrets.
 */

import { z } from 'zod';
import { expected, isPosterError, PosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { tokenFileAdvice } from '../../../domain/modes/rescue.ts';
import type { EndpointOptions } from '../../../io/chain/calls/rpc-endpoint.ts';
import { LotusChain } from '../../../io/chain/lotus-chain.ts';
import { isUnreachable } from '../../../io/chain/rpc/errors.ts';
import { mapAtOnce } from '../../../ports/semaphore.ts';
import { tokenPower } from '../../base/config/resolve/powers.ts';
import { walletsOf } from '../../base/config/served-miners.ts';
import { searchesForTokens } from '../../base/home/home.ts';
import { list, shownText, text, u53 } from '../../base/messaging/bounds.ts';
import type { FullNodeAccess } from '../../proving/chain/loan-file.ts';
import { endpointOptions } from '../../proving/chain/open-full-node.ts';
import { IN_FULL_NODE } from '../../proving/chain/wallets.ts';
import { addWallet } from '../senders/submitter-config.ts';
import { searchMachine } from '../tokens/search.ts';
import { chooseKey, keysOf } from './choose-key.ts';
import type { Lender, Loan, LoanParts } from './loan.ts';

/** A full node that hangs must leave time to borrow from the others. */
const TOKEN_TEST_MS = 5_000;

export interface LendParts extends LoanParts {
	readonly chain: LotusChain | undefined;
	/** The addresses that the miner software keeps for other messages than proofs. */
	readonly reserved: (miner: ActorId) => readonly string[];
}

export interface LendRequest {
	readonly miners: readonly ActorId[];
	/** The keys that are senders already. */
	readonly taken: readonly string[];
	/** Each token is sent only to the full node with its label. */
	readonly tokens: readonly { readonly label: string; readonly token: string }[];
}

export const Choice = z.object({
	miner: u53,
	/** Null if no key is usable. */
	sender: text.nullable(),
	reason: shownText,
	/** What the lender's token permits, and for how long. */
	power: shownText.optional(),
	/** The full nodes that sign, in order of preference. */
	fullNodes: list(text, limits.queryItems).optional(),
});
export type Choice = Readonly<z.infer<typeof Choice>>;

/** A full node that answers, with a token that can sign. */
interface SigningNode extends Lender {
	readonly endpoint: EndpointOptions;
	readonly granted: readonly string[];
}

/** A full node that cannot sign. */
interface Obstacle {
	readonly label: string;
	readonly lacksToken: boolean;
	readonly advice: string;
}

const canSign = (fullNode: SigningNode | Obstacle): fullNode is SigningNode => 'endpoint' in fullNode;

/** Returns a choice for each miner. The node saves tokens and edits its config only if some miner gets a key. */
export async function lendKeys(parts: LendParts, loan: Loan, request: LendRequest): Promise<Choice[]> {
	const tested = await testFullNodes(parts, request);
	const signing = tested.filter(canSign);
	const obstacles = tested.flatMap((one) => (canSign(one) ? [] : one.advice)).join(' ');
	if (signing.length === 0) return request.miners.map((miner) => ({ miner, sender: null, reason: obstacles }));

	// Read the wallets through a temporary client, so that the node's own is untouched if no key is usable.
	await using trials = new AsyncDisposableStack();
	const options = {
		endpoints: signing.map(({ endpoint }) => endpoint),
		network: parts.roster().network,
		lendersOf: () => signing.map(({ label }) => label),
	};
	const chain = trials.adopt(new LotusChain(parts, options), (trial) => trial.close());
	const choices = (await chooseKeys(parts, chain, request)).map((choice) =>
		choice.sender === null ? { ...choice, reason: `${obstacles} ${choice.reason}`.trim() } : choice,
	);
	const keys = choices.flatMap(({ sender }) => sender ?? []);
	if (keys.length === 0) return choices;

	const fullNodes = await fullNodesWithKeys(chain, keys);
	const lenders = signing.filter(({ label }) => fullNodes.includes(label));
	const addedWallet = !walletsOf(parts.settings.current.submitter).includes(IN_FULL_NODE);
	await loan.extend({ keys, addedWallet }, lenders, () => enableWallet(parts, loan, request.miners));
	const tokenLifetime =
		loan.labelsWithLentToken.length > 0
			? 'The token goes back with the last borrowed key, if the earlier token is enough for the senders that remain.'
			: 'The node had this token before, and keeps it.';
	const power = [...lenders.map((lender) => tokenPower(lender)), tokenLifetime].join(' ');
	return choices.map((choice) => ({ ...choice, power, fullNodes }));
}

/**
 * Tries the node's own tokens, and then those of the command. A command on another machine may bring none.
 * The last resort is then a token from this machine, if the home permits that.
 */
async function testFullNodes(parts: LendParts, { tokens }: LendRequest): Promise<(SigningNode | Obstacle)[]> {
	const access = parts.loanFile.accessOf(parts.settings.current);
	const tested = await Promise.all(access.map((entry, index) => testTokens(parts, entry, index === 0, tokens)));
	// The node's own token for a fallback is not enough, because the keys are usually in the first full node.
	const hasToken = tested.some((one, index) => canSign(one) && (index === 0 || one.lentToken !== undefined));
	const withoutToken = tested.flatMap((one) => (!canSign(one) && one.lacksToken ? one.label : []));
	if (hasToken || withoutToken.length === 0 || !searchesForTokens(parts.home.paths)) return tested;

	const found = (await searchMachine(parts, withoutToken)).map(({ url, token }) => ({ label: url, token }));
	const retested = tested.map(async (one, index) =>
		withoutToken.includes(one.label) ? testTokens(parts, access[index] as FullNodeAccess, index === 0, found) : one,
	);
	return Promise.all(retested);
}

/** Finds the first token that can sign at one full node. It tries the node's own, and then the offered ones. */
async function testTokens(
	parts: LendParts,
	entry: FullNodeAccess,
	isFirst: boolean,
	tokens: LendRequest['tokens'],
): Promise<SigningNode | Obstacle> {
	const { url, label } = entry;
	const offered = tokens.filter((one) => one.label === label).map(({ token }) => token);
	// `undefined` stands for the node's own token.
	for (const lentToken of [undefined, ...offered]) {
		const endpoint = lentToken === undefined ? await endpointOptions(entry).catch(expected) : { url, token: lentToken };
		if (isPosterError(endpoint)) continue;
		const granted = await askPermissions(parts, endpoint).catch(expected);
		if (isUnreachable(granted)) {
			const advice = `${label} does not answer. If it has the miner's keys, start it and repeat the command.`;
			return { label, lacksToken: false, advice };
		}
		if (!isPosterError(granted) && granted.includes('sign')) return { label, lentToken, endpoint, granted };
	}
	const fix = tokenFileAdvice({ program: parts.chain?.programAt(label), label, isFirst }, 'sign');
	return { label, lacksToken: true, advice: `No token for ${label} can sign. ${fix}` };
}

async function askPermissions(parts: LendParts, endpoint: EndpointOptions): Promise<readonly string[]> {
	const options = { endpoints: [endpoint], network: parts.roster().network, timeoutMs: TOKEN_TEST_MS };
	const trial = new LotusChain(parts, options);
	try {
		await trial.admit();
		return await trial.permissions();
	} finally {
		await trial.close();
	}
}

async function chooseKeys(parts: LendParts, chain: LotusChain, request: LendRequest): Promise<Choice[]> {
	const head = await chain.head();
	const found = await mapAtOnce(request.miners, limits.minersPerCommand, async (miner) => ({
		miner,
		keys: await keysOf(chain, miner, head, parts.reserved(miner)),
	}));
	const pending = await chain.pending(found.flatMap(({ keys }) => keys.map(({ address }) => address)));
	const mpool = pending.map(({ message }) => message);
	const nextNonces = new Map<string, number>();
	for (const key of new Set(mpool.map(({ from }) => from))) nextNonces.set(key, await chain.nextNonce(key));
	const taken = new Set(request.taken);
	const facts = { mpool, nextNonces, baseFee: head.parentBaseFee, taken };
	// Miners can have keys in common, so those with the fewest choose first.
	return found
		.toSorted((a, b) => a.keys.length - b.keys.length)
		.map(({ miner, keys }) => {
			const choice = chooseKey(miner, keys, facts);
			if (choice.sender !== null) taken.add(choice.sender);
			return { miner, ...choice };
		});
}

/** The full nodes that have one of the keys. The node saves no token for the others. */
async function fullNodesWithKeys(chain: LotusChain, keys: readonly string[]): Promise<string[]> {
	const holders: string[] = [];
	for (const wallet of chain.wallets()) {
		const answers = await mapAtOnce(keys, limits.minersPerCommand, (key) => wallet.has(key));
		if (answers.includes(true)) holders.push(wallet.url);
	}
	return holders;
}

async function enableWallet({ settings, reloader }: LendParts, loan: Loan, miners: readonly ActorId[]): Promise<void> {
	const isEnabled = () => miners.every((miner) => walletsOf(settings.current.submitter, miner).includes(IN_FULL_NODE));
	const { file } = reloader.settings();
	await loan.reload(await addWallet(file, IN_FULL_NODE));
	if (isEnabled()) return;
	throw new PosterError('wallet-not-allowed', `The node cannot add the full node's wallet to ${file}`, {
		advice: 'Add "node" to submitter.wallets, and remove submitter.miners. Then repeat the command, without a reload.',
	});
}

/** Makes a running chain node sign with its full node's wallet. */
import { networkInterfaces } from 'node:os';
import { dirname, relative } from 'node:path';
import { expected, isPosterError, PosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { tokenCommand } from '../../../domain/setup.ts';
import { parseApiInfo } from '../../../io/chain/endpoint-url.ts';
import { isUnreachable } from '../../../io/chain/errors.ts';
import { LotusChain } from '../../../io/chain/lotus-chain.ts';
import type { EndpointOptions } from '../../../io/chain/rpc-endpoint.ts';
import { mapAtOnce } from '../../../ports/semaphore.ts';
import { signingPower } from '../../base/config/powers.ts';
import { walletsOf } from '../../base/config/served-miners.ts';
import { writeFileAtomic } from '../../base/home/files.ts';
import { fullNodesOf } from '../../proving/chain/chain-settings.ts';
import { endpointOptions } from '../../proving/chain/open-full-node.ts';
import { IN_FULL_NODE } from '../../proving/chain/wallets.ts';
import { localFullNodes } from '../discovery/sources.ts';
import { addWallet } from '../senders/submitter-config.ts';
import { chooseKey, keysOf } from './choose-key.ts';
import type { Loan, LoanParts } from './loan.ts';

export interface LendParts extends LoanParts {
	readonly chain: LotusChain | undefined;
	/** The addresses that lotus-miner keeps for other messages than proofs. */
	readonly reserved: (miner: ActorId) => readonly string[];
}

export interface Choice {
	readonly miner: number;
	/** Null if no key is usable. */
	readonly sender: string | null;
	readonly reason: string;
	/** What the lender's token permits, and for how long. Absent before release 0.9. */
	readonly power?: string | undefined;
}

type Access = EndpointOptions & { readonly tokenFile?: string | undefined };

/** The config changes only if some miner gets a key. `token` is for the first full node. */
export async function lendKeys(
	parts: LendParts,
	loan: Loan,
	miners: readonly ActorId[],
	taken: Set<string>,
	token: string | undefined,
): Promise<Choice[]> {
	await using trials = new AsyncDisposableStack();
	const connect = (...endpoints: EndpointOptions[]): LotusChain =>
		trials.adopt(new LotusChain(parts, { endpoints, network: parts.roster().network }), (trial) => trial.close());
	const endpoints = await Promise.all(fullNodesOf(parts.settings.current).map(endpointOptions));
	const { stronger, granted } = await strongerAccess(parts, endpoints[0] as EndpointOptions, token, connect);
	const chain = stronger ? connect(stronger) : connect(...endpoints);
	const head = await chain.head();
	const found = await mapAtOnce(miners, limits.minersPerCommand, async (miner) => ({
		miner,
		keys: await keysOf(chain, miner, head, parts.reserved(miner)),
	}));
	const pending = await chain.pending(found.flatMap(({ keys }) => keys.map(({ address }) => address)));
	const mpool = pending.map(({ message }) => message);
	const nextNonces = new Map<string, number>();
	for (const key of new Set(mpool.map(({ from }) => from))) nextNonces.set(key, await chain.nextNonce(key));
	const facts = { mpool, nextNonces, baseFee: head.parentBaseFee, taken };
	// Miners can have keys in common, so those with the fewest choose first.
	const choices = found
		.toSorted((a, b) => a.keys.length - b.keys.length)
		.map(({ miner, keys }) => {
			const choice = chooseKey(miner, keys, facts);
			if (choice.sender !== null) taken.add(choice.sender);
			return { miner, ...choice };
		});
	const keys = choices.flatMap(({ sender }) => sender ?? []);
	if (keys.length === 0) return choices;
	const addedWallet = !walletsOf(parts.settings.current.submitter).includes(IN_FULL_NODE);
	const tokenFile = await enableWallet(parts, loan, miners, stronger);
	const term = (await loan.record({ keys, tokenFile, addedWallet }))
		? 'The token goes back with the last borrowed key, if the earlier token is enough for the senders that remain.'
		: 'The node had this token before, and keeps it.';
	const { label } = parseApiInfo(endpoints[0]?.url ?? '');
	const power = [signingPower({ label, program: parts.chain?.program, granted }, 'sign') ?? [], term].flat().join(' ');
	return choices.map((choice) => ({ ...choice, power }));
}

/**
 * `stronger` is absent if the token in use can sign, or if that full node is down. `granted` belongs to the token that will
 * sign. Rejects `chain-permission` if no token can.
 */
async function strongerAccess(
	{ chain }: LendParts,
	current: EndpointOptions,
	token: string | undefined,
	connect: (endpoint: EndpointOptions) => LotusChain,
): Promise<{ stronger?: Access; granted: readonly string[] }> {
	const { url } = current;
	let granted: readonly string[] = [];
	const maySign = async (access: Access): Promise<boolean> => {
		const answer = await connect(access).permissions().catch(expected);
		if (isPosterError(answer)) return access === current && isUnreachable(answer);
		granted = answer;
		return granted.includes('sign');
	};
	if (await maySign(current)) return { granted };
	if (token !== undefined && (await maySign({ url, token }))) return { stronger: { url, token }, granted };
	// Never send one full node's token to another.
	for (const local of (await localFullNodes(process.env)).filter((one) => serverOf(one.url) === serverOf(url))) {
		const read = await endpointOptions(local).catch(expected);
		const found = !isPosterError(read) && (read.token ?? parseApiInfo(local.url).token);
		if (found && (await maySign({ url, token: found }))) return { stronger: { ...local, url, token: found }, granted };
	}
	throw new PosterError('chain-permission', `No token for ${parseApiInfo(url).label} has sign permission`, {
		advice: `Repeat the command with --token-file FILE. \`${tokenCommand(chain?.program, 'sign')}\` on that full node prints the token.`,
	});
}

/** All addresses of this machine count as one. */
function serverOf(url: string): string {
	const { hostname, port } = new URL(parseApiInfo(url).href);
	const own = Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address));
	return `${['localhost', '0.0.0.0', ...own].includes(hostname) ? '' : hostname}:${port}`;
}

/** Returns the token file that it wrote into the config. */
async function enableWallet(
	{ settings, reloader }: LendParts,
	loan: Loan,
	miners: readonly ActorId[],
	access: Access | undefined,
): Promise<string | undefined> {
	const isEnabled = () => miners.every((miner) => walletsOf(settings.current.submitter, miner).includes(IN_FULL_NODE));
	const { file } = reloader.settings();
	if (access && !access.tokenFile) await writeFileAtomic(loan.savedToken, `${access.token}\n`, 0o600);
	const tokenFile = access && (access.tokenFile ?? relative(dirname(file), loan.savedToken));
	const undo = await addWallet(file, IN_FULL_NODE, tokenFile);
	await loan.reload(undo);
	if (isEnabled() && (undo || !access)) return tokenFile;
	throw new PosterError('wallet-not-allowed', `The node cannot add the full node's wallet to ${file}`, {
		advice:
			'Add "node" to submitter.wallets, remove submitter.miners, and name a token that can sign in chain.token_file. Then repeat the command.',
	});
}

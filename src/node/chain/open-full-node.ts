/** Meets the full node of a node, or several as one, and opens the wallets that sign for its miners. */
import { missingPermission } from '../../adapters/chain/errors.ts';
import { LotusChain } from '../../adapters/chain/lotus-chain.ts';
import type { EndpointOptions } from '../../adapters/chain/rpc-endpoint.ts';
import { isPosterError, PosterError } from '../../domain/errors.ts';
import type { Roster } from '../../domain/roster.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import type { Metrics } from '../../ports/metrics.ts';
import { unlessAborted } from '../../ports/unless-aborted.ts';
import type { Verifier } from '../../ports/verifier.ts';
import { readSecretFile } from '../home/files.ts';
import type { StartOptions } from '../runtime/start-options.ts';
import { openWallets, type RosterWallet, requiredPermission } from './wallets.ts';

/** The longest token of a full node is some hundred bytes. */
const TOKEN_BYTES = 4096;

export interface FullNodePorts {
	readonly clock: Clock;
	readonly log: Log;
	readonly metrics: Metrics;
	readonly verifier: Verifier;
}

export interface OpenedFullNode {
	/** All three are undefined without the chain role. */
	readonly chain: LotusChain | undefined;
	/** Undefined without the submitter role, too. */
	readonly wallet: RosterWallet | undefined;
	/** Undefined as well while the full node is away. */
	readonly blockDelaySeconds: number | undefined;
}

export async function openFullNode(
	{ config, signal }: StartOptions,
	roster: Roster,
	{ verifier, ...ports }: FullNodePorts,
	stack: AsyncDisposableStack,
): Promise<OpenedFullNode> {
	if (config.chain === undefined) return { chain: undefined, wallet: undefined, blockDelaySeconds: undefined };
	const { fallback, ...first } = config.chain;
	const endpoints = await Promise.all([first, ...fallback].map(endpoint));
	const chain = new LotusChain(ports, { endpoints, network: roster.network });
	stack.defer(() => chain.close());
	const signing = { chain, verifier, log: ports.log };
	const wallet = config.submitter && (await openWallets(config.submitter, roster, signing));
	const hasOtherRoles = config.storage !== undefined || config.prover !== undefined;
	const met = checkFullNodes(chain, requiredPermission(config) === 'sign', ports.log, hasOtherRoles);
	return { chain, wallet, blockDelaySeconds: await unlessAborted(met, signal) };
}

/**
 * Checks the full node and what it lets the wallet do; resolves to the seconds of an epoch. One that is away, or whose token
 * has expired, keeps no storage and no prover from the mesh: it is checked before its first use, and undefined is what is known.
 * Rejects `chain-network`, and `chain-permission` for a node without other roles.
 */
async function checkFullNodes(
	chain: LotusChain,
	signsRemotely: boolean,
	log: Log,
	hasOtherRoles: boolean,
): Promise<number | undefined> {
	try {
		await chain.admit();
		if (signsRemotely && !(await chain.permissions()).includes('sign')) {
			throw missingPermission("a full node's token", 'sign');
		}
		return (await chain.version()).blockDelaySeconds;
	} catch (error) {
		if (!isPosterError(error) || error.code === 'chain-network') throw error;
		if (error.code === 'chain-permission' && !hasOtherRoles) throw error;
		log.error(
			{ error },
			'the full node is of no use: the node starts without it, and announces and signs nothing until it is mended',
		);
		return undefined;
	}
}

async function endpoint({ url, tokenFile }: { url: string; tokenFile?: string | undefined }): Promise<EndpointOptions> {
	if (tokenFile === undefined) return { url };
	return { url, token: await readToken(tokenFile), readToken: () => readToken(tokenFile) };
}

async function readToken(path: string): Promise<string> {
	const bytes = await readSecretFile(path, TOKEN_BYTES);
	const token = bytes?.toString('utf8').trim() ?? '';
	// Anything else fits in no header, and its refusal would quote the token.
	if (/^[\x21-\x7e]+$/.test(token)) return token;
	throw new PosterError('chain-token', `${path} holds no token, or more than one line`, {
		advice: 'Write the output of `lotus auth create-token` into it.',
		meta: { path },
	});
}

/**
 * Connects to the configured full nodes and opens the submitter's wallets, when a node starts.
 *
 * An outage never stops the start. A wrong network stops it only if the node is the only member, and a token with too
 * few permissions only if the node has no storage or prover role. Neither stops a node that serves miner software.
 */

import { raceSignal } from 'race-signal';
import { expected, isPosterError } from '../../../domain/errors.ts';
import { hasSender, type Roster } from '../../../domain/roster.ts';
import type { EndpointOptions } from '../../../io/chain/calls/rpc-endpoint.ts';
import { LotusChain, type LotusChainComponents } from '../../../io/chain/lotus-chain.ts';
import { missingPermission } from '../../../io/chain/rpc/errors.ts';
import type { Log } from '../../../ports/log.ts';
import type { Verifier } from '../../../ports/verifier.ts';
import type { Config } from '../../base/config/config.ts';
import { readToken } from '../../base/config/load/token-file.ts';
import type { StartOptions } from '../../base/config/reload/start-options.ts';
import { attachedPrograms } from '../../programs/index.ts';
import { LoanFile } from './loan-file.ts';
import { NO_WALLETS, Wallets } from './wallets.ts';

export interface FullNodePorts extends LotusChainComponents {
	readonly verifier: Verifier;
}

export interface FullNodeEntry {
	readonly url: string;
	readonly tokenFile?: string | undefined;
}

export interface OpenedFullNode {
	readonly loanFile: LoanFile;
	/** These three are undefined without the chain role. */
	readonly chain: LotusChain | undefined;
	readonly wallet: Wallets | undefined;
	/** Also undefined if no full node was usable at startup. */
	readonly blockDelaySeconds: number | undefined;
}

export async function openFullNode(
	{ config, signal, home }: StartOptions,
	roster: Roster,
	{ verifier, ...ports }: FullNodePorts,
	stack: AsyncDisposableStack,
): Promise<OpenedFullNode> {
	const loanFile = await LoanFile.open(home.paths.root);
	if (config.chain === undefined)
		return { loanFile, chain: undefined, wallet: undefined, blockDelaySeconds: undefined };
	const entries = loanFile.accessOf(config);
	const mustStart = servesSoftware(config, roster);
	const open = (entry: FullNodeEntry): Promise<EndpointOptions> =>
		endpointOptions(entry).catch((error: unknown) => {
			const { url, tokenFile } = entry;
			if (!mustStart || tokenFile === undefined) throw error;
			ports.log.error({ error: expected(error) }, "cannot read a full node's token: the node starts without it");
			return { url, readToken: () => readToken(tokenFile) };
		});
	const endpoints = await Promise.all(entries.map(open));
	const chain = new LotusChain(ports, { endpoints, network: roster.network, lendersOf: loanFile.lendersOf });
	stack.defer(() => chain.close());
	const signing = { chain, verifier, log: ports.log };
	const wallet = await Wallets.open(config.submitter ?? NO_WALLETS, roster, home.identity.id, signing);
	const hasOtherRoles = config.storage !== undefined || config.prover !== undefined;
	// The roster may be what names the wrong network, and only a running node can fetch the correction from a member.
	const isAlone = roster.peers.every(({ id }) => id === home.identity.id);
	const fatalCodes: string[] = [];
	if (!mustStart && isAlone) fatalCodes.push('chain-network');
	if (!mustStart && !hasOtherRoles) fatalCodes.push('chain-permission');
	const mustAllSign = entries.every(({ permission }) => permission === 'sign');
	const blockDelay = checkFullNodes(chain, mustAllSign, ports.log, fatalCodes);
	return { loanFile, chain, wallet, blockDelaySeconds: await raceSignal(blockDelay, signal) };
}

/** True if miner software may request its proofs through this node. Those need no full node, so the node must start. */
function servesSoftware(config: Config, { miners }: Roster): boolean {
	return attachedPrograms(config).length > 0 || !miners.every(hasSender);
}

/**
 * Checks the full nodes and returns the block delay in seconds. An outage or an expired token must not stop the storage
 * and prover roles, so any error outside `fatalCodes` only yields undefined.
 */
async function checkFullNodes(
	chain: LotusChain,
	mustAllSign: boolean,
	log: Log,
	fatalCodes: readonly string[],
): Promise<number | undefined> {
	try {
		await chain.admit();
		if (mustAllSign && !(await chain.permissions()).includes('sign')) {
			throw missingPermission("a full node's token", 'sign');
		}
		return (await chain.version()).blockDelaySeconds;
	} catch (error) {
		if (!isPosterError(error) || fatalCodes.includes(error.code)) throw error;
		log.error(
			{ error },
			'no usable full node: the node starts without it and cannot announce or sign until it recovers',
		);
		return undefined;
	}
}

export async function endpointOptions({ url, tokenFile }: FullNodeEntry): Promise<EndpointOptions> {
	if (tokenFile === undefined) return { url };
	return { url, token: await readToken(tokenFile), readToken: () => readToken(tokenFile) };
}

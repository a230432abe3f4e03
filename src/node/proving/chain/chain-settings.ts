/**
 * Applies [chain] and [submitter] at a reload. A wrong URL, token or key would stop the node from sending proofs, so
 * whatever has changed is tested first, and a failure leaves the old settings in place.
 *
 * Example: the operator replaces full node A with B. The reload is rejected unless B answers, accepts its token and has
 * caught up with the chain.
 */

import { isDeepStrictEqual } from 'node:util';
import type { TipSet } from '../../../domain/chain/chain.ts';
import { expected, isPosterError, PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { EndpointOptions } from '../../../io/chain/calls/rpc-endpoint.ts';
import { isStronger } from '../../../io/chain/checks/permissions.ts';
import { LotusChain, type LotusChainComponents } from '../../../io/chain/lotus-chain.ts';
import { parseApiInfo } from '../../../io/chain/rpc/endpoint-url.ts';
import { isUnreachable } from '../../../io/chain/rpc/errors.ts';
import type { Config } from '../../base/config/config.ts';
import type { Commit } from '../../base/config/reload/live-config.ts';
import type { Needs } from '../../base/node-base.ts';
import type { FullNodeAccess, LoanFile } from './loan-file.ts';
import { endpointOptions } from './open-full-node.ts';
import type { Wallets } from './wallets.ts';

/** Timeout of each call with which a reload tests a full node. */
const TRIAL_CALL_MS = 5_000;

export interface ChainSettingsParts extends LotusChainComponents, Needs<'settings' | 'roster'> {
	readonly chain: LotusChain;
	readonly wallet: Wallets | undefined;
	readonly loanFile: LoanFile;
	/** The last head that the node has seen. */
	readonly head: () => TipSet | undefined;
}

/** The full nodes in order of preference. */
export function fullNodesOf({ chain }: Config): readonly { url: string; tokenFile?: string | undefined }[] {
	return chain === undefined ? [] : [{ url: chain.url, tokenFile: chain.tokenFile }, ...chain.fallback];
}

/**
 * A reload has two steps. The first tests the new config over temporary connections, and rejects the reload if a test
 * fails. It returns the second, which switches the node over and then calls `applied`.
 */
export function followChainSettings(parts: ChainSettingsParts, applied: () => void): void {
	const { settings, chain, wallet, loanFile } = parts;
	settings.follow(['chain', 'submitter'], async (next): Promise<Commit> => {
		await using trials = new AsyncDisposableStack();
		const connect = (endpoints: readonly EndpointOptions[]): LotusChain => {
			const { network } = parts.roster();
			const options = { endpoints, network, timeoutMs: TRIAL_CALL_MS, lendersOf: loanFile.lendersOf };
			return trials.adopt(new LotusChain(parts, options), (trial) => trial.close());
		};
		const newNodes = fullNodesOf(next);
		const newAccess = loanFile.accessOf(next);
		const endpoints = await Promise.all(newAccess.map(endpointOptions));
		const oldNodes = fullNodesOf(settings.current);
		const oldAccess = loanFile.accessOf(settings.current);
		// For each of `newNodes`, whether the node already uses that URL with that token.
		const isInUse = endpoints.map((endpoint) => chain.uses(endpoint));
		const isChanged = isInUse.includes(false) || !isDeepStrictEqual(oldNodes, newNodes);
		const isAnyRemoved = oldNodes.some((old) => !newNodes.some(({ url }) => url === old.url));

		const tests = endpoints.map(async (endpoint, i) => {
			const { url, permission } = newAccess[i] as FullNodeAccess;
			const oldEntries = oldAccess.filter((old) => old.url === url);
			const needsStrongerToken = oldEntries.some((old) => isStronger(permission, old.permission));
			// After a removal, even the unchanged full nodes are tested, because they must take over.
			if (isInUse[i] && !needsStrongerToken && !isAnyRemoved) return undefined;
			return testFullNode(connect([endpoint]), permission, oldEntries.length > 0);
		});
		const heads = await Promise.all(tests);
		if (isAnyRemoved) requireSuccessor(heads, parts.head(), parseApiInfo(newNodes[0]?.url ?? '').label);
		const switchWallets =
			next.submitter && (await wallet?.prepare(next.submitter, isChanged ? connect(endpoints) : undefined));
		return () => {
			if (isChanged) chain.replaceEndpoints(endpoints);
			switchWallets?.();
			applied();
			// A token file can have a new token although the config reads the same. Report its key as changed.
			const hasNewToken = (i: number): boolean =>
				!isInUse[i] && oldNodes.some((old) => isDeepStrictEqual(old, newNodes[i]));
			return [...newNodes.keys()].filter(hasNewToken).map((i) => (i === 0 ? 'chain.token_file' : 'chain.fallback'));
		};
	});
}

/**
 * Returns the full node's head. A new address must answer, because it may have a typo. One that was already in the
 * config may be down, which yields undefined.
 */
async function testFullNode(trial: LotusChain, permission: string, wasListed: boolean): Promise<TipSet | undefined> {
	try {
		await trial.admit();
		for (const check of trial.checks(permission).values()) {
			const error = await check().catch(expected);
			// Proofs can do without some methods (methods.ts). If only those are missing, full-node-checks.ts warns instead.
			if (error && error.meta['optional'] !== true) throw error;
		}
		return await trial.head();
	} catch (error) {
		if (wasListed && isPosterError(error) && isUnreachable(error)) return undefined;
		throw error;
	}
}

/** A full node that is down or still syncing cannot replace a working one. */
function requireSuccessor(heads: readonly (TipSet | undefined)[], last: TipSet | undefined, first: string): void {
	const best = Math.max(...heads.map((head) => head?.height ?? Number.NEGATIVE_INFINITY));
	if (last === undefined || best >= last.height - limits.chainStallEpochs) return;
	const state = best < 0 ? 'none answers' : `the best is at epoch ${best}, and the chain is at ${last.height}`;
	throw new PosterError('chain-unreachable', `no full node of the new config can take over: ${state}`, {
		advice: `Wait until ${first} is in sync, or keep the old full node in chain.fallback for now.`,
	});
}

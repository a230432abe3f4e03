/**
 * The steps of `init` that need a running lotus-miner (see `Discovery` for their order). Its repo names neither its
 * miner nor its full node. Its API tells the former, and the flags and variables of its process the latter.
 */

import { z } from 'zod';
import { expected, isPosterError, PosterError } from '../../../../domain/errors.ts';
import { parseMiner } from '../../../../input/values.ts';
import { parseApiInfo } from '../../../../io/chain/rpc/endpoint-url.ts';
import { RpcClient } from '../../../../miner-protocols/rpc-client.ts';
import { minerStores } from '../../../../miner-protocols/storage/store-paths.ts';
import { readToken } from '../../../base/config/load/token-file.ts';
import { endpointsFromEnv } from '../../../base/config/values/environment.ts';
import { INDEX_SEARCH, type Search, type SectorIndex } from '../../common/discovery.ts';
import type { Endpoint, Findings, Software, Source } from '../../common/findings.ts';
import { requireOtherListener } from '../../common/listeners.ts';
import { reposInUse, serverWith } from '../../common/repos.ts';
import { listSectorMiners } from '../../common/sector-files.ts';
import { askMiner, askMinerId } from './api.ts';
import { daemonsOf, localFullNodes } from './daemon.ts';
import { LOTUS_MINER_REPO } from './repo.ts';

/**
 * A lotus-miner's repo does not name its miner. So we ask its API, and if that fails, list its sector files. The API in
 * any other repo is asked only if no source is a miner's repo or names a miner.
 */
export async function findMiners(sources: readonly Source[], findings: Findings): Promise<Source[]> {
	const isMinerRepo = ({ software }: Source): boolean => software?.program === 'lotus';
	const asksOtherRepos = !sources.some((source) => isMinerRepo(source) || source.miners?.length);
	const repos = sources.filter((source) => isMinerRepo(source) || (asksOtherRepos && source.minerApis !== undefined));
	const answers = await Promise.all(
		repos.map(async (repo) => {
			const { origin, storage, minerApis: [api] = [] } = repo;
			const ask = api && (() => askMiner(api, findings, storage === undefined));
			const answer = ask && (await findings.optional(`lotus-miner (${origin})`, ask));
			return answer ?? (isMinerRepo(repo) ? listSectorMiners(storage?.paths ?? [], findings) : undefined);
		}),
	);
	const withoutMiner = repos.filter((repo, i) => isMinerRepo(repo) && !answers[i]?.miners?.length);
	// With several sources, a miner would be left out unnoticed. With only one, later steps of `init` may still find it.
	if (withoutMiner.length > 0 && sources.length > 1) {
		const origins = withoutMiner.map(({ origin }) => origin).join(', ');
		const advice =
			'Nothing was changed. Its lotus-miner does not answer, and its storage paths show no sector. Start it, or list the miners with --miner.';
		throw new PosterError('config-miner', `cannot find the miner of ${origins}`, { advice });
	}
	return answers.filter((answer) => answer !== undefined);
}

/**
 * Adds the full nodes of the running lotus-miner. One on another machine is named only in that process's environment.
 */
export async function readProcesses({ findings, processes, isFirstNode }: Search): Promise<void> {
	const knownRepos = findings.get('repos') ?? [];
	const origin = 'the running lotus-miner';
	const [server] = knownRepos.flatMap((repo) => serverWith(LOTUS_MINER_REPO, repo, processes) ?? []);
	if (server !== undefined)
		findings.addRunning({ origin, fullNodes: await findings.optional(origin, () => daemonsOf(server, 'file')) });
	const others = reposInUse(LOTUS_MINER_REPO, processes).filter((repo) => !knownRepos.includes(repo));
	// A machine that joins takes only storage paths from a repo, and `start` has no --from.
	const advice = isFirstNode
		? 'To include it, name every repo with --from.'
		: 'If this node should serve its sectors, make sure that [storage] paths lists their directories.';
	if (others.length > 0) findings.notes.push(`Skipped the lotus-miner that runs in ${others.join(', ')}. ${advice}`);
}

export async function askApi({ findings }: Search): Promise<void> {
	const [api] = findings.get('minerApis') ?? [];
	const needsPaths = findings.get('storage') === undefined;
	if (api === undefined || (findings.get('miners') !== undefined && !needsPaths)) return;
	const ask = (): Promise<Source> => askMiner(api, findings, needsPaths);
	const source = await findings.optional(`lotus-miner (${findings.origin('minerApis')})`, ask);
	if (source !== undefined) findings.add(source);
}

export async function findIndexes(findings: Findings, paths: readonly string[]): Promise<SectorIndex[]> {
	const { signal } = new AbortController();
	const indexes: SectorIndex[] = [];
	for (const { url, tokenFile } of findings.get('minerApis') ?? []) {
		await findings.optional(INDEX_SEARCH, async () => {
			const target = { ...parseApiInfo(url, 'v0'), ...(tokenFile && { token: await readToken(tokenFile) }) };
			await requireOtherListener(url);
			const rpc = new RpcClient(target);
			const miner = parseMiner(await rpc.call('ActorAddress', [], z.string(), signal));
			if (!findings.get('miners')?.includes(miner)) return;
			const mounted = Object.entries(await minerStores(rpc, signal)).filter(([, path]) => paths.includes(path));
			indexes.push({ target, localStores: mounted.map(([id]) => id) });
		});
	}
	return indexes;
}

/** Adds what a [[miner_software]] entry needs: the miner, its full nodes, and its API address without the token. */
export async function completeInstance(software: Software, { env, findings, processes }: Search): Promise<Software> {
	const { repo, api: [api] = [] } = software;
	const answer = api && (await askMinerId(api).catch(expected));
	const miner = isPosterError(answer) ? undefined : answer;
	const server = repo === undefined ? undefined : serverWith(LOTUS_MINER_REPO, repo, processes);
	const findDaemons = async (): Promise<readonly Endpoint[]> => {
		if (server?.env !== undefined) return daemonsOf(server, 'file');
		if (repo === undefined) return [];
		// Without its process, assume that a lotus-miner on this machine finds its daemon as this shell would.
		return endpointsFromEnv(env, 'FULLNODE_API_INFO') ?? localFullNodes(env, processes, 'file');
	};
	return {
		...software,
		// Lotus grants read permission to a caller without a token (`api/permissioned.go`).
		api: api && [{ url: parseApiInfo(api.url, 'v0').href }],
		miners: miner === undefined ? undefined : [miner],
		isRunning: miner !== undefined,
		fullNodes: await findings.optional("lotus-miner's full node", findDaemons),
	};
}

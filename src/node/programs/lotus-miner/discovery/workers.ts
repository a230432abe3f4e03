/**
 * Asks the lotus-miners on this machine for their workers. A lotus-miner cannot prove without the workers that store its
 * sectors or make its proofs, so the mesh watches them too. But it lists them only to an admin token, which a node does
 * not keep. So `init` and `doctor` read the list with the operator's token, and the node gets only the result.
 *
 * We look for an address with a token in four places:
 *
 * - the APIs that the operator has named;
 * - MINER_API_INFO of this command;
 * - MINER_API_INFO of each running lotus-worker;
 * - the files `api` and `token` in each lotus-miner repo.
 *
 * Invariant: a token goes only to the address that it was found with, and to the workers that the miner there lists.
 */

import { z } from 'zod';
import { expected, isPosterError } from '../../../../domain/errors.ts';
import { limits } from '../../../../domain/limits.ts';
import { parseMiner } from '../../../../input/values.ts';
import { parseApiInfo, parseToken } from '../../../../io/chain/rpc/endpoint-url.ts';
import { createClock } from '../../../../io/observe/clock.ts';
import { RpcClient } from '../../../../miner-protocols/rpc-client.ts';
import { minerStores } from '../../../../miner-protocols/storage/store-paths.ts';
import { readToken } from '../../../base/config/load/token-file.ts';
import { endpointsFromEnv } from '../../../base/config/values/environment.ts';
import type { WorkerSearch } from '../../common/discovery.ts';
import { type Endpoint, Findings } from '../../common/findings.ts';
import { mayReachService } from '../../common/listeners.ts';
import { inRepo } from '../../common/pinned-repo.ts';
import { serversOf } from '../../common/processes.ts';
import { repoPath, reposInUse } from '../../common/repos.ts';
import type { WorkerList } from '../../common/workers.ts';
import { findWorkers } from '../worker-list.ts';
import { LOTUS_MINER_REPO, readFolder } from './repo.ts';

/** The id that starts a store's list in `StorageList`. Parsing the whole of a large index would take seconds. */
const STORE_ID = /"([^"]*)"\s*:\s*(?:\[|null)/g;

/** Returns one list for each miner. A lotus-miner that does not answer, or refuses the token, is left out. */
export async function findLocalWorkers(search: WorkerSearch): Promise<WorkerList[]> {
	const lists: WorkerList[] = [];
	// One at a time, because an index can take 100 MB.
	for (const endpoint of await findEndpoints(search)) {
		const list = await readList(endpoint, lists).catch(expected);
		if (list !== undefined && !isPosterError(list)) lists.push(list);
	}
	return lists;
}

/** Searches the four places, and drops exact duplicates. */
async function findEndpoints({ known, env, processes }: WorkerSearch): Promise<Iterable<Endpoint>> {
	const workerEnvironments = serversOf(processes, 'lotus-worker').map((worker) => worker.env ?? {});
	const repos = new Set([...reposInUse(LOTUS_MINER_REPO, processes), repoPath(LOTUS_MINER_REPO, env, processes)]);
	const inVariables = [env, ...workerEnvironments].map(endpointsInVariable);
	const inRepos = [...repos].map(endpointsInRepo);
	const all = [...known, ...(await Promise.all([...inVariables, ...inRepos])).flat()];
	return new Map(all.map((endpoint) => [JSON.stringify(endpoint), endpoint])).values();
}

/** A variable that cannot be parsed gives nothing. `optional` catches that error, and we drop its note. */
async function endpointsInVariable(env: NodeJS.ProcessEnv): Promise<readonly Endpoint[]> {
	const read = async (): Promise<Endpoint[] | undefined> => endpointsFromEnv(env, 'MINER_API_INFO')?.slice(0, 1);
	return (await new Findings().optional('MINER_API_INFO', read)) ?? [];
}

/** A repo that this user cannot read gives nothing either. */
async function endpointsInRepo(repo: string): Promise<readonly Endpoint[]> {
	const findings = new Findings();
	const read = (): Promise<Endpoint[] | undefined> =>
		inRepo(repo, async (folder, token) => {
			const { sources = [] } = (await readFolder(folder, findings)) ?? {};
			const apis = sources.flatMap(({ minerApis = [] }) => minerApis);
			const addresses = apis.map(({ url }) => parseApiInfo(url, 'v0').href);
			// `TOKEN:ADDRESS` is the form of MINER_API_INFO.
			return token ? addresses.map((address) => ({ url: `${parseToken(token)}:${address}` })) : [];
		});
	return (await findings.optional(repo, read)) ?? [];
}

/** Undefined if the endpoint has no token, is not safe to send one to, or leads to a miner that is in `done`. */
async function readList({ url, tokenFile }: Endpoint, done: readonly WorkerList[]): Promise<WorkerList | undefined> {
	// Nothing cancels these calls. Each has its own timeout.
	const { signal } = new AbortController();
	const target = { ...parseApiInfo(url, 'v0'), ...(tokenFile && { token: await readToken(tokenFile) }) };
	// If lotus-miner is down, the poster-node service could listen on its port, and must not get an admin token.
	if (target.token === undefined || (await mayReachService(url))) return undefined;
	const rpc = new RpcClient(target);
	const miner = parseMiner(await rpc.call('ActorAddress', [], z.string(), signal));
	if (done.some((list) => list.miner === miner)) return undefined;

	// A store is a storage path. lotus-miner reads its local stores itself, and needs a worker for each of the others.
	const localStores = Object.keys(await minerStores(rpc, signal));
	const workers = await findWorkers(rpc, await readStoreIds(rpc, signal), localStores, signal);
	return { program: 'lotus', miner, readWallMs: createClock().wallMs(), localStores, ...workers };
}

/** The ids of all stores in lotus-miner's sector index. */
async function readStoreIds(rpc: RpcClient, signal: AbortSignal): Promise<string[]> {
	const response = await rpc.send('StorageList', [], signal, limits.proxyListBytes);
	const ids = [...response.matchAll(STORE_ID)].map(([, id = '']) => id);
	// A response without stores may be an error. Decoding it then throws that error.
	if (ids.length === 0) rpc.decode('StorageList', response, z.object({}));
	return ids;
}

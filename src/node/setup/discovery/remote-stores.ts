/** Finds the lotus-miners that store sectors where this machine cannot read them, as on a storage-only lotus-worker. */
import { z } from 'zod';
import { parseApiInfo } from '../../../adapters/chain/endpoint-url.ts';
import { existingPaths, probeStorage } from '../../../adapters/native/probe-storage.ts';
import { RpcClient } from '../../../compat/rpc-client.ts';
import { isOnlyForSealing, RemoteIndex } from '../../../compat/storage/remote-index.ts';
import { minerStores } from '../../../compat/storage/store-paths.ts';
import { expected } from '../../../domain/errors.ts';
import { parseMiner } from '../../../input/values.ts';
import { readToken } from '../../base/config/token-file.ts';
import type { Findings } from './findings.ts';

/** Adds the `proxies` fact. Lotus shows its index only to an admin token, so a weaker one gets a note. */
export async function findRemoteStores(findings: Findings): Promise<void> {
	const apis = findings.get('minerApis') ?? [];
	if (apis.length === 0) return;
	const paths = await existingPaths(findings.get('storage')?.paths ?? []);
	// A worker's store may be mounted here under any path.
	const mounted = (await probeStorage('storeIds', [paths])).filter((id) => id !== null);
	const proxies: string[] = [];
	// One at a time, because an index can take 100 MB.
	for (const { url, tokenFile } of apis) {
		await findings.optional('the search for sectors on other machines', async () => {
			const target = { ...parseApiInfo(url, 'v0'), ...(tokenFile && { token: await readToken(tokenFile) }) };
			if (await hasRemoteStore(new RpcClient(target), findings, paths, mounted))
				proxies.push(`${target.token}:${target.href}`);
		});
	}
	findings.add({ origin: 'lotus-miner', proxies });
}

async function hasRemoteStore(
	rpc: RpcClient,
	findings: Findings,
	paths: readonly string[],
	mounted: readonly string[],
): Promise<boolean> {
	const { signal } = new AbortController();
	const miner = parseMiner(await rpc.call('ActorAddress', [], z.string(), signal));
	if (!findings.get('miners')?.includes(miner)) return false;
	const own = await minerStores(rpc, signal);
	const local = [...mounted, ...Object.entries(own).flatMap(([id, path]) => (paths.includes(path) ? id : []))];
	const index = new RemoteIndex(local);
	await index.refresh(rpc, signal, undefined, miner);
	for (const [id, sectors] of index.stores) {
		if (sectors.size === 0 || local.includes(id)) continue;
		// A store that Lotus cannot describe counts as remote.
		if ((await isOnlyForSealing(rpc, id, signal).catch(expected)) !== true) return true;
	}
	return false;
}

/** Finds the programs that store sectors where this machine cannot read them, as on a lotus-worker or another Curio machine. */
import { z } from 'zod';
import { RpcClient, type RpcTarget } from '../../../compat/rpc-client.ts';
import { isOnlyForSealing, RemoteIndex } from '../../../compat/storage/remote-index.ts';
import { minerStores } from '../../../compat/storage/store-paths.ts';
import { expected } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { parseMiner } from '../../../input/values.ts';
import { parseApiInfo } from '../../../io/chain/endpoint-url.ts';
import { existingPaths, probeStorage } from '../../../io/native/storage/probe-storage.ts';
import { readToken } from '../../base/config/token-file.ts';
import type { Findings } from '../../programs/common/findings.ts';

const SEARCH = 'the search for sectors on other machines';

/** Adds the `proxies` fact. Both programs show their index only to an admin token, so a weaker one gets a note. */
export async function findRemoteStores(findings: Findings, curio: RpcTarget | undefined): Promise<void> {
	const apis = findings.get('minerApis') ?? [];
	if (apis.length === 0 && curio === undefined) return;
	const { signal } = new AbortController();
	const miners = findings.get('miners') ?? [];
	const paths = await existingPaths(findings.get('storage')?.paths ?? []);
	// Another machine's store may be mounted here under any path.
	const mounted = (await probeStorage('storeIds', [paths])).filter((id) => id !== null);
	const proxies: string[] = [];
	const programs = new Set<string>();
	const search = async (program: string, target: RpcTarget, local: readonly string[]): Promise<void> => {
		if (!(await hasRemoteStore(new RpcClient(target), miners, local))) return;
		proxies.push(`${target.token}:${target.href}`);
		programs.add(program);
	};
	// One at a time, because an index can take 100 MB.
	for (const { url, tokenFile } of apis) {
		await findings.optional(SEARCH, async () => {
			const target = { ...parseApiInfo(url, 'v0'), ...(tokenFile && { token: await readToken(tokenFile) }) };
			const rpc = new RpcClient(target);
			if (!miners.includes(parseMiner(await rpc.call('ActorAddress', [], z.string(), signal)))) return;
			const own = Object.entries(await minerStores(rpc, signal)).filter(([, path]) => paths.includes(path));
			await search('lotus-miner', target, [...mounted, ...own.map(([id]) => id)]);
		});
	}
	// Every machine of Curio has the index of the whole cluster.
	if (curio !== undefined) await findings.optional(SEARCH, () => search('Curio', curio, mounted));
	findings.add({ origin: [...programs].join(' and '), proxies });
}

/** `local` has the ids of the stores that this machine reads. */
async function hasRemoteStore(rpc: RpcClient, miners: readonly ActorId[], local: readonly string[]): Promise<boolean> {
	const { signal } = new AbortController();
	const index = new RemoteIndex(local);
	await index.refresh(rpc, signal, undefined, ...miners);
	for (const [id, sectors] of index.stores) {
		if (sectors.size === 0 || local.includes(id)) continue;
		// A store that the program cannot describe counts as remote.
		if ((await isOnlyForSealing(rpc, id, signal).catch(expected)) !== true) return true;
	}
	return false;
}

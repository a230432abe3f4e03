/**
 * Finds out whether the miner software has sectors in stores that this machine has not mounted. The new config then
 * reads those through that program, with storage.proxy. A program's index lists which store has which sector.
 */

import { expected } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { existingPaths, probeStorage } from '../../../io/native/storage/probe-storage.ts';
import { RpcClient } from '../../../miner-protocols/rpc-client.ts';
import { isOnlyForSealing, RemoteIndex } from '../../../miner-protocols/storage/remote-index.ts';
import { INDEX_SEARCH } from '../../programs/common/discovery.ts';
import type { Findings } from '../../programs/common/findings.ts';
import { PROGRAMS } from '../../programs/index.ts';

/** Adds the `proxies` fact. A program shows its index only to an admin token, so a weaker one gets a note. */
export async function findRemoteStores(findings: Findings): Promise<void> {
	if ((findings.get('minerApis') ?? findings.get('clusterAdmin')) === undefined) return;
	const miners = findings.get('miners') ?? [];
	const paths = await existingPaths(findings.get('storage')?.paths ?? []);
	// Another machine's store may be mounted here under any path.
	const mounted = (await probeStorage('storeIds', [paths])).filter((id) => id !== null);
	const proxies: string[] = [];
	const programs = new Set<string>();
	for (const { name, discovery } of Object.values(PROGRAMS)) {
		// One at a time, because an index can take 100 MB.
		for (const { target, localStores } of (await discovery.findIndexes?.(findings, paths)) ?? []) {
			const search = (): Promise<boolean> =>
				hasRemoteStore(new RpcClient(target), miners, [...mounted, ...localStores]);
			if (!(await findings.optional(INDEX_SEARCH, search))) continue;
			proxies.push(`${target.token}:${target.href}`);
			programs.add(name);
		}
	}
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

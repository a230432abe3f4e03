/** Asks the operating system for this machine's addresses and mounts. */
import { lookup as lookupHost } from 'node:dns/promises';
import { hostname, networkInterfaces } from 'node:os';
import { resolve } from 'node:path';
import { mounts } from '../../mounts/index.ts';
import { type Mount, type MountTable, mountOf, readMountTable } from '../../mounts/mount-table.ts';
import type { Machine, NetworkMount } from '../../ports/machine.ts';

/** The native module looks into the storage paths, so it adds `filesWith`. */
export const systemMachine: Omit<Machine, 'filesWith'> = {
	addresses,
	lookup,
	networkMounts: async (paths) => findNetworkMounts(await readMountTable(), paths),
};

function addresses(): readonly string[] {
	const interfaces = Object.values(networkInterfaces()).flatMap((all = []) => all);
	// Every container adds a link-local address, by which nobody names a server.
	const reachable = interfaces.filter(({ internal, scopeid }) => !internal && !scopeid);
	return [hostname().toLowerCase(), ...reachable.map(({ address }) => address)];
}

async function lookup(name: string): Promise<readonly string[]> {
	const found = await lookupHost(name, { all: true }).catch(() => []);
	return found.map(({ address }) => address).sort();
}

/** Looks at one path at a time, so that a hung mount holds only one thread of the file helper. */
export async function findNetworkMounts(
	table: MountTable,
	paths: readonly string[],
): Promise<ReadonlyMap<string, NetworkMount>> {
	const found = new Map<string, NetworkMount>();
	for (const path of paths) {
		const mount = await mountOfReplicas(table, path);
		if (!mount?.isNetwork) continue;
		const [server = null] = mount.server === undefined ? [] : await lookup(mount.server);
		found.set(path, { server });
	}
	return found;
}

/** A local path can be a symbolic link to a network mount. A path that is plainly on one is not touched. */
async function mountOfReplicas(table: MountTable, path: string): Promise<Mount | undefined> {
	const folder = resolve(path, 'sealed');
	const mount = mountOf(table, folder);
	if (mount?.isNetwork) return mount;
	return mountOf(table, await mounts.realpath(folder).catch(() => folder));
}

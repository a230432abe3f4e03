/**
 * Describes this node's machine for its profile: its addresses, and the servers that its config names. From these,
 * machines.ts works out which server runs on which member's machine.
 *
 * Invariant: only host names, addresses and ports are published, and never a token or the path of a URL.
 *
 * Example: the config has the full node ws://daemon:1234/rpc/v1. The profile says that `daemon` is 192.0.2.7 here,
 * because another member may not know that name.
 */

import { isIP } from 'node:net';
import { ownValue } from '../../../../domain/collections/own-value.ts';
import { parseApiInfo } from '../../../../io/chain/rpc/endpoint-url.ts';
import type { Config } from '../../../base/config/config.ts';
import { minerSoftwareOf } from '../../../base/config/resolve/miner-software.ts';
import { rpcTargets } from '../../../base/config/resolve/software-targets.ts';
import type { EndpointEntry } from '../../../base/config/schema/adapters.ts';
import type { Needs } from '../../../base/node-base.ts';
import { fullNodesOf } from '../../../proving/chain/chain-settings.ts';
import { splitAddress } from './machines.ts';
import type { MachineProfile } from './profile.ts';

/** How often the addresses and the config are read again. */
const REFRESH_MS = 60_000;
/** Further addresses of the machine, or of one name, are left out, because a profile has a size limit. */
const OWN_ADDRESSES = 64;
const NAME_ADDRESSES = 4;

/** Returns a function that gives the latest description. */
export function watchOwnMachine({
	settings,
	machine,
	tasks,
}: Needs<'settings' | 'machine' | 'tasks'>): () => MachineProfile | undefined {
	let latest: MachineProfile | undefined;
	tasks.every('machine', REFRESH_MS, async () => {
		const config = settings.current;
		const known = latest?.resolved ?? {};
		// A lookup can take many seconds, so the rest does not wait for it.
		latest = { addresses: machine.addresses().slice(0, OWN_ADDRESSES), ...serversIn(config), resolved: known };
		const resolved = new Map<string, string[]>();
		for (const name of hostNamesIn(config, latest)) {
			const found = await machine.lookup(name);
			// An outage of the name server has not moved the host.
			resolved.set(name, found.length > 0 ? found.slice(0, NAME_ADDRESSES) : (ownValue(known, name) ?? []));
		}
		latest = { ...latest, resolved: Object.fromEntries(resolved) };
	});
	return () => latest;
}

function serversIn(config: Config): Pick<MachineProfile, 'software' | 'proxies'> {
	const addressesOf = (option: string, entries: readonly EndpointEntry[] = []): string[] =>
		rpcTargets(option, entries).map(({ label }) => new URL(label).host);
	return {
		software: minerSoftwareOf(config).map(({ program, miners, api, fullNodes }) => ({
			program,
			miners,
			machines: addressesOf('miner_software.api', api),
			fullNodes: addressesOf('miner_software.full_nodes', fullNodes),
		})),
		proxies: addressesOf('storage.proxy', config.storage?.proxy),
	};
}

function hostNamesIn(config: Config, { software, proxies }: MachineProfile): ReadonlySet<string> {
	const ownFullNodes = fullNodesOf(config).map(({ url }) => parseApiInfo(url).label);
	const ofSoftware = software.flatMap(({ machines, fullNodes }) => [...machines, ...fullNodes]);
	const hosts = [...ownFullNodes, ...ofSoftware, ...proxies].map((address) => splitAddress(address).host);
	return new Set(hosts.filter((host) => isIP(host) === 0));
}

/**
 * Finds the member on whose machine a server runs, from the addresses in the members' profiles.
 *
 * Invariant: an address is read as the member that names it would read it. So 127.0.0.1 is that member's machine.
 *
 * Example: main has the address 192.0.2.7, and uses the full node at 127.0.0.1:1234. spare uses daemon:1234, and
 * resolves that name to 192.0.2.7. Both full nodes are on main.
 */

import { isIP } from 'node:net';
import { ownValue } from '../../../../domain/collections/own-value.ts';
import { isLoopback } from '../../../../miner-protocols/listen.ts';
import type { Profile } from './profile.ts';

/** What this file needs of a member. */
export interface Described {
	readonly name: string;
	readonly profile: Pick<Profile, 'machine'> | null;
}

/** Takes a URL, `HOST:PORT` or a host. The port is empty if there is none, and an IPv6 host has no brackets. */
export function splitAddress(address: string): { readonly host: string; readonly port: string } {
	if (isIP(address) !== 0) return { host: address, port: '' };
	const url = URL.parse(address.includes('://') ? address : `http://${address}`);
	if (url === null) return { host: address, port: '' };
	return { host: url.hostname.replace(/^\[|\]$/g, ''), port: url.port };
}

export class Machines {
	/** The names of the members that have each address. Several have it if they share a machine. */
	readonly #byAddress = new Map<string, string[]>();
	readonly #byName: ReadonlyMap<string, Described>;

	constructor(members: readonly Described[]) {
		this.#byName = new Map(members.map((member) => [member.name, member]));
		for (const { name, profile } of members) {
			for (const address of profile?.machine?.addresses ?? []) this.#byAddress.getOrInsert(address, []).push(name);
		}
	}

	/** The address's host, and the IP addresses to which the member `namedBy` resolves it. */
	aliasesOf(address: string, namedBy: string): readonly string[] {
		const { host } = splitAddress(address);
		const resolved = this.#byName.get(namedBy)?.profile?.machine?.resolved;
		return [host, ...(ownValue(resolved, host) ?? [])];
	}

	/** The names of the members on the machine that `namedBy` reaches at this address. */
	membersAt(address: string, namedBy: string): readonly string[] {
		const aliases = this.aliasesOf(address, namedBy);
		const names = new Set(aliases.flatMap((alias) => this.#byAddress.get(alias) ?? []));
		// Many machines have the same address on a private bridge, such as Docker's. Each then reaches only itself.
		const isOwn = names.has(namedBy) || aliases.some(isLoopback);
		return isOwn ? [namedBy] : [...names];
	}

	/** The names of the members whose machines run the miner software in this member's `storage.proxy`. */
	proxyHostsOf(name: string): readonly string[] {
		const proxies = this.#byName.get(name)?.profile?.machine?.proxies ?? [];
		return proxies.flatMap((address) => this.membersAt(address, name));
	}
}

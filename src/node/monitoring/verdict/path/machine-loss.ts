/**
 * A member often shares its machine with a full node or with the miner software. Both are called servers here. To
 * forecast an outage, planning/absence.ts must know which servers stop with a member's machine (`lostWithMachine`), or
 * with an address (`lostWithServer`). This file works that out from the addresses that each member publishes in its
 * profile. `sectorsLostWithMachine` does the same for the sectors.
 *
 * Invariant: a server counts as lost only if a profile shows where it runs. What no profile shows is in `unknown`.
 *
 * Example: main runs lotus-miner and the only full node, which spare uses too. Without main's machine, lotus-miner
 * has neither a machine nor a full node, and spare has no full node.
 */

import { minerAddress } from '../../../../codec/chain/address.ts';
import { ownValue } from '../../../../domain/collections/own-value.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { isAssigned } from '../../../../domain/roster.ts';
import { countOf } from '../../../../text/format.ts';
import { listText, minersText } from '../../../../text/lists.ts';
import { Machines, splitAddress } from '../../observations/members/machines.ts';
import { effectiveRoles, type Member } from '../../observations/members/members.ts';
import { findSoftware } from '../../observations/miner-software/find-software.ts';
import { memoize } from './memoize.ts';
import type { Situation } from './situation.ts';

export interface Loss {
	/** True if the server that `namedBy` reaches at this URL or `HOST:PORT` is lost. */
	includes(address: string, namedBy: Member): boolean;
	/** The members that lose all their full nodes. */
	readonly withoutFullNode: readonly Member[];
	software(miner: ActorId): LostServers;
	/** One sentence for each fact that the mesh lacks. */
	readonly unknown: readonly string[];
}

/** The servers that a miner's software loses. `SoftwareLoss` says what that means for its proofs. */
interface LostServers {
	/** The addresses of its lost machines. */
	readonly machines: readonly string[];
	readonly losesAllMachines: boolean;
	/** Also true if one of several programs is lost, and the mesh does not know which of them proves the miner. */
	readonly mayLoseAllMachines: boolean;
	/** It loses all its full nodes. */
	readonly losesFullNode: boolean;
}

/** A server, as one member's config names it. */
export interface Server {
	readonly address: string;
	readonly namedBy: Member;
}

interface SoftwareServers {
	readonly machines: readonly Server[];
	readonly fullNodes: readonly Server[];
	/** The machines come from adapters' sections. Each is then a program of its own, and any may be the miner's. */
	readonly areFromAdapters: boolean;
}

/** `others` are further members on that machine. */
export function lostWithMachine(situation: Situation, member: Member, others: readonly Member[] = []): Loss {
	const machines = new Machines(situation.members);
	// Every miner of a cluster asks about the same addresses, and parsing one is slow.
	const membersAt = memoize((namedBy: string) => memoize((address: string) => machines.membersAt(address, namedBy)));
	const includes: Loss['includes'] = (address, { name }) =>
		[member, ...others].some((one) => membersAt(name)(address).includes(one.name));
	const unknown = [undescribedText(situation, member), softwareText(situation), proxyText(situation, member)];
	return { ...lossOf(situation, includes), unknown: unknown.flat() };
}

/** `server` is `HOST[:PORT]` as `viewer` would reach it, by default this node. Without a port, the whole host is lost. */
export function lostWithServer(situation: Situation, server: string, viewer?: Member): Loss {
	const { members } = situation;
	const machines = new Machines(members);
	// Two addresses are of the same machine if they lead to the same member, or else if they share an alias.
	const identitiesOf = (address: string, namedBy: string): readonly string[] => {
		const names = machines.membersAt(address, namedBy);
		return names.length > 0 ? names : machines.aliasesOf(address, namedBy);
	};
	const { host, port } = splitAddress(server);
	// The operator may have taken the host name from another member's config.
	const asker = viewer ?? members.find((member) => member.self);
	const resolver = [asker, ...members].find((member) => ownValue(member?.profile?.machine?.resolved, host)) ?? asker;
	const lostIdentities = identitiesOf(server, resolver?.name ?? '');
	const includes: Loss['includes'] = (address, { name }) => {
		const matchesPort = port === '' || splitAddress(address).port === port;
		return matchesPort && identitiesOf(address, name).some((one) => lostIdentities.includes(one));
	};
	return { ...lossOf(situation, includes), unknown: [...undescribedText(situation), ...softwareText(situation)] };
}

function lossOf(situation: Situation, includes: Loss['includes']): Omit<Loss, 'unknown'> {
	const isLost = ({ address, namedBy }: Server): boolean => includes(address, namedBy);
	const areAllLost = (servers: readonly Server[]): boolean => servers.length > 0 && servers.every(isLost);
	return {
		includes,
		withoutFullNode: situation.members.filter((member) => areAllLost(serversOf(member, member.profile?.fullNodes))),
		software: (miner) => {
			const { machines, fullNodes, areFromAdapters } = softwareServers(situation, miner);
			return {
				machines: [...new Set(machines.filter(isLost).map(({ address }) => address))],
				losesAllMachines: areAllLost(machines),
				mayLoseAllMachines: areFromAdapters ? machines.some(isLost) : areAllLost(machines),
				losesFullNode: areAllLost(fullNodes),
			};
		},
	};
}

export function serversOf(namedBy: Member, addresses: readonly string[] = []): readonly Server[] {
	return addresses.map((address) => ({ address, namedBy }));
}

/**
 * Finds the servers of a miner's software. A config can name them in two places. An entry of [[miner_software]] says
 * which miners they prove. An adapter's section does not, so its record has `miners: null`, and its machines count only
 * if no entry names any.
 */
function softwareServers({ members, setupOf }: Situation, miner: ActorId): SoftwareServers {
	const { kind } = findSoftware(members, setupOf, miner);
	const records = members.flatMap((member) =>
		(member.profile?.machine?.software ?? [])
			.filter(({ program, miners }) => program === kind && (miners?.includes(miner) ?? isAssigned(member, miner)))
			.map((record) => ({ ...record, member })),
	);
	const explicit = records.filter(({ miners, machines }) => miners !== null && machines.length > 0);
	return {
		areFromAdapters: explicit.length === 0,
		machines: (explicit.length > 0 ? explicit : records).flatMap(({ member, machines }) => serversOf(member, machines)),
		fullNodes: records.flatMap(({ member, fullNodes }) => serversOf(member, fullNodes)),
	};
}

/**
 * This function and the next two write the sentences of `Loss.unknown`.
 *
 * A member may not have described its machine yet. That matters if it is the lost member, or if it may use the
 * disks or the full node of another.
 */
function undescribedText({ members }: Situation, lost?: Member): string[] {
	const matters = (member: Member): boolean =>
		member === lost ||
		(!member.isJoining && effectiveRoles(member).some((role) => role === 'chain' || role === 'storage'));
	const names = members.filter((member) => matters(member) && !member.profile?.machine).map(({ name }) => name);
	if (names.length === 0) return [];
	return [
		`Disks and programs that are shared with ${listText(names, 'members')} may be missing from this answer, because no description of their machines has arrived.`,
	];
}

/** Names the miners whose software has no known address. Active miners are left out, because they do not need it. */
function softwareText(situation: Situation): string[] {
	const miners = situation.miners.filter((miner) => {
		if (situation.modeOf(miner) === 'active') return false;
		const { machines, fullNodes } = softwareServers(situation, miner);
		return machines.length === 0 || fullNodes.length === 0;
	});
	if (miners.length === 0) return [];
	return [
		`The mesh does not know where the miner software of ${minersText(miners.map(minerAddress))} or its full node runs, so this answer assumes that they stay up.`,
	];
}

/**
 * Sectors that the mesh reads through the miner software may be on this member's disks. A storage node would list them.
 */
function proxyText({ summaries }: Situation, member: Member): string[] {
	const count = summaries.reduce((sum, { onlyProxied = 0 }) => sum + onlyProxied, 0);
	if (count === 0 || effectiveRoles(member).includes('storage')) return [];
	return [
		`The mesh reads ${countOf(count, 'sector')} only through the miner software, and does not know whether ${member.name} has their disks.`,
	];
}

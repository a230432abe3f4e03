/**
 * The operator asks `maintenance` when something can be down: a member's machine, only its node, the miner software or
 * a full node. This file looks that target up in the mesh, and returns all that stops with it (absence.ts).
 * maintenance.ts then forecasts the deadlines without those parts.
 *
 * Example: lotus-miner and its full node run on the machine of the member main, at 10.0.0.1.
 *
 *     the request                what stops
 *     { node: 'main' }           main's node, its disks, lotus-miner and the full node
 *     { software: '10.0.0.1' }   only lotus-miner
 *     { fullNode: 'all' }        every full node of the mesh and of the miner software
 */

import { z } from 'zod';
import { minerAddress } from '../../../../codec/chain/address.ts';
import { PosterError } from '../../../../domain/errors.ts';
import { type ActorId, actorId } from '../../../../domain/ids.ts';
import { isLoopback } from '../../../../miner-protocols/listen.ts';
import { listText } from '../../../../text/lists.ts';
import { queryFlag, queryMiner } from '../../../base/control/routes.ts';
import { splitAddress } from '../../observations/members/machines.ts';
import type { Member } from '../../observations/members/members.ts';
import type { MinerSummary } from '../../observations/sectors/api.ts';
import { soleSectors } from '../../observations/sectors/reports/holders.ts';
import { type Server, serversOf } from '../path/machine-loss.ts';
import type { Situation } from '../path/situation.ts';
import { machinesOf } from '../software-machines.ts';
import {
	type Absence,
	allFullNodes,
	allSoftware,
	findMember,
	NO_ABSENCE,
	NO_LOSS,
	type SoftwareLoss,
	serverAt,
	wholeMachineOf,
} from './absence.ts';
import { PlannedPath } from './planned-path.ts';

/** Exactly one of `node`, `software` and `fullNode` is set. The last two are `all`, `HOST` or `HOST:PORT`. */
export const TargetRequest = z.strictObject({
	node: z.string().optional(),
	/** The member's node stops, and its machine may keep running. */
	onlyNode: queryFlag.optional(),
	/** The member's node stops, and the caller knows that the miner software goes on reading its disks without it. */
	restart: queryFlag.optional(),
	software: z.string().optional(),
	fullNode: z.string().optional(),
	/** Limits `software: all` to the program of this miner. A full node often serves other miners too. */
	miner: queryMiner.optional(),
});
export type TargetRequest = z.infer<typeof TargetRequest>;

export interface Target {
	readonly part: 'machine' | 'node' | 'software' | 'full-node';
	/** A member's name, an address or `all`. */
	readonly name: string;
	readonly absence: Absence;
	/** The miners whose deadlines count. */
	readonly miners: readonly ActorId[];
}

/** Throws `member-unknown` or `miner-unknown`. */
export function findTarget(situation: Situation, request: TargetRequest): Target {
	const { node, software, fullNode, miner } = request;
	const { miners } = situation;
	if (node !== undefined) return { ...memberTarget(situation, findMember(situation, node), request), miners };
	const part = software === undefined ? 'full-node' : 'software';
	const name = software ?? fullNode ?? 'all';
	const programMiners = miner === undefined ? miners : minersOfProgram(situation, miner);
	if (name !== 'all') return { part, name, absence: limitTo(part, findServer(situation, part, name)), miners };
	if (part === 'full-node') return { part, name, absence: allFullNodes(situation), miners };
	return { part, name, absence: allSoftware(situation), miners: programMiners };
}

/** A member stands for its whole machine, unless the request says that only its node stops. */
function memberTarget(situation: Situation, member: Member, request: TargetRequest): Omit<Target, 'miners'> {
	const { name } = member;
	if (request.restart) return { part: 'node', name, absence: { ...NO_ABSENCE, members: [member], isRestart: true } };
	const machine = wholeMachineOf(situation, member);
	const stopsOnlyNode = request.onlyNode && !softwareStopsWithDisks(situation, member, machine);
	if (stopsOnlyNode) return { part: 'node', name, absence: { ...NO_ABSENCE, members: [member] } };
	return { part: 'machine', name, absence: machine };
}

/**
 * An operator who drains a storage node may switch its machine off next. So the forecast normally expects the miner
 * software to keep running, and to skip that node's sectors.
 *
 * That cannot happen if the software runs on the same machine, because it would stop together with the disks. This
 * function finds that case, and the whole machine is then forecast instead. It is false if any miner's software
 * requests its proofs from the mesh, because that software keeps running and needs the node itself.
 */
function softwareStopsWithDisks(situation: Situation, member: Member, machine: Absence): boolean {
	const stopsWithItsSectors = (summary: MinerSummary): boolean => {
		const miner = actorId(summary.minerId);
		const readsSectors = soleSectors(summary, member.name) > 0 && new PlannedPath(situation, miner).softwareMaySend();
		return readsSectors && machine.software(miner).isStopped;
	};
	const requestsProofs = (miner: ActorId): boolean => new PlannedPath(situation, miner).requesters().length > 0;
	return situation.summaries.some(stopsWithItsSectors) && !situation.miners.some(requestsProofs);
}

/**
 * Returns all that stops with the server at this address. An address that the mesh does not know is refused, because no
 * deadline would seem to need it.
 */
function findServer(situation: Situation, part: 'software' | 'full-node', address: string): Absence {
	const servers = part === 'software' ? softwareMachines(situation) : fullNodes(situation);
	const hitsAnyServer = (absence: Absence): boolean =>
		servers.some((one) => absence.includes(one.address, one.namedBy));
	const seenFromHere = serverAt(situation, address);
	if (hitsAnyServer(seenFromHere)) return seenFromHere;

	// An address such as 127.0.0.1 means another machine on each member. No such server runs here, so the operator may
	// have copied the address from another member's config. That is unambiguous only if a single member uses it.
	const users = new Set(servers.filter((one) => isSameAddress(one.address, address)).map(({ namedBy }) => namedBy));
	const seenFromUser = users.size === 1 ? serverAt(situation, address, [...users][0]) : undefined;
	if (seenFromUser !== undefined && hitsAnyServer(seenFromUser)) return seenFromUser;

	const addresses = [...new Set(servers.map(shownAddress))];
	const list = addresses.length === 0 ? '' : `It knows ${listText(addresses, 'addresses')}. `;
	const what = part === 'software' ? 'machine of the miner software' : 'full node';
	throw new PosterError('member-unknown', `the mesh knows no ${what} at "${address}"`, {
		advice: `${list}Add the address to [[miner_software]], or leave it out to ask about all of them at once.`,
	});
}

/** One host may run both the miner software and a full node. Only the one that the operator has asked about stops. */
function limitTo(part: 'software' | 'full-node', absence: Absence): Absence {
	if (part === 'software') {
		const software = (miner: ActorId): SoftwareLoss => ({ ...absence.software(miner), losesFullNode: false });
		return { ...NO_ABSENCE, unknown: absence.unknown, software };
	}
	return { ...absence, software: (miner) => ({ ...NO_LOSS, losesFullNode: absence.software(miner).losesFullNode }) };
}

/** If `wanted` has no port, it matches every port of its host. */
function isSameAddress(configured: string, wanted: string): boolean {
	const { host, port } = splitAddress(wanted);
	return splitAddress(configured).host === host && ['', splitAddress(configured).port].includes(port);
}

/** An address that the command accepts for this server. Another member's loopback address becomes its host name. */
function shownAddress({ address, namedBy }: Server): string {
	const { host, port } = splitAddress(address);
	const [hostName] = namedBy.profile?.machine?.addresses ?? [];
	if (namedBy.self || !isLoopback(host) || hostName === undefined) return address;
	return port === '' ? hostName : `${hostName}:${port}`;
}

/** The machines that the members' configs name, and those that their probes have found. */
function softwareMachines(situation: Situation): readonly Server[] {
	const configured = situation.members.flatMap((member) =>
		(member.profile?.machine?.software ?? []).flatMap(({ machines }) => serversOf(member, machines)),
	);
	return [...configured, ...situation.miners.flatMap((miner) => machinesOf(situation, miner))];
}

function fullNodes({ members }: Situation): readonly Server[] {
	return members.flatMap((member) => {
		const ofSoftware = member.profile?.machine?.software.flatMap((one) => one.fullNodes);
		return [...serversOf(member, member.profile?.fullNodes), ...serversOf(member, ofSoftware)];
	});
}

/** The miner, and those that the same entry of [[miner_software]] names. They stop together. */
function minersOfProgram({ miners, members }: Situation, address: string): readonly ActorId[] {
	const wanted = miners.find((miner) => minerAddress(miner) === address);
	if (wanted === undefined) throw unknownMiner(address);
	const entries = members
		.flatMap(({ profile }) => profile?.software ?? [])
		.filter((one) => one.miners.includes(wanted));
	return miners.filter((miner) => miner === wanted || entries.some((one) => one.miners.includes(miner)));
}

export function unknownMiner(address: string): PosterError {
	return new PosterError('miner-unknown', `the roster has no miner ${address}`, {
		advice: '`poster-node roster show` lists the miners.',
	});
}

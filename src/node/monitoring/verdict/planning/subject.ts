/** Resolves what `maintenance` is asked about to the absence that the forecast needs. */

import { minerAddress } from '../../../../codec/chain/address.ts';
import { isLoopback } from '../../../../compat/listen.ts';
import { PosterError } from '../../../../domain/errors.ts';
import { type ActorId, actorId } from '../../../../domain/ids.ts';
import { listText } from '../../../../text/lists.ts';
import { splitAddress } from '../../observations/members/machines.ts';
import type { Member } from '../../observations/members/members.ts';
import type { MinerSummary } from '../../observations/sectors/api.ts';
import { soleSectors } from '../../observations/sectors/holders.ts';
import type { Server } from '../path/machine-loss.ts';
import type { Situation } from '../path/situation.ts';
import { machinesOf } from '../software-machines.ts';
import {
	type Absence,
	allFullNodes,
	allSoftware,
	findMember,
	machineOf,
	NO_LOSS,
	NOTHING,
	type SoftwareLoss,
	serverAt,
} from './absence.ts';
import { PlannedPath } from './planned-path.ts';

/** Exactly one of `node`, `software` and `fullNode` is set. The last two are `all`, `HOST` or `HOST:PORT`. */
export interface SubjectRequest {
	readonly node?: string | undefined;
	/** The member's node stops, and its machine may keep running. */
	readonly onlyNode?: boolean | undefined;
	/** The member's node stops, and the caller knows that the miner software goes on reading its disks without it. */
	readonly restart?: boolean | undefined;
	readonly software?: string | undefined;
	readonly fullNode?: string | undefined;
	/** Limits `software: all` to the program of this miner. A full node often serves other miners too. */
	readonly miner?: string | undefined;
}

export interface Subject {
	readonly part: 'machine' | 'node' | 'software' | 'full-node';
	/** A member's name, an address or `all`. */
	readonly name: string;
	readonly absence: Absence;
	/** The miners whose deadlines count. */
	readonly miners: readonly ActorId[];
}

/** Throws `member-unknown` or `miner-unknown`. */
export function subjectOf(
	situation: Situation,
	{ node, onlyNode, restart, software, fullNode, miner }: SubjectRequest,
): Subject {
	const { miners } = situation;
	if (node !== undefined) {
		const member = findMember(situation, node);
		if (restart) return { part: 'node', name: member.name, absence: { ...NOTHING, member, isRestart: true }, miners };
		const machine = machineOf(situation, member);
		if (onlyNode && !softwareStopsWithDisks(situation, member, machine))
			return { part: 'node', name: member.name, absence: { ...NOTHING, member }, miners };
		return { part: 'machine', name: member.name, absence: machine, miners };
	}
	const part = software === undefined ? 'full-node' : 'software';
	const name = software ?? fullNode ?? 'all';
	const chosen = miner === undefined ? miners : minersOfProgram(situation, miner);
	if (name !== 'all') return { part, name, absence: knownServer(situation, part, name), miners };
	if (part === 'full-node') return { part, name, absence: allFullNodes(situation), miners };
	return { part, name, absence: allSoftware(situation), miners: chosen };
}

/**
 * The machine of a stopped storage node may be switched off next, so the forecast expects the miner software to skip its
 * sectors. A program on that same machine would stop too, and skip nothing. The whole machine is then the worse case.
 * That does not hold for an attached program, which keeps running and needs the node itself.
 */
function softwareStopsWithDisks(situation: Situation, member: Member, machine: Absence): boolean {
	const stops = (summary: MinerSummary): boolean => {
		const miner = actorId(summary.minerId);
		const readsSectors = situation.modeOf(miner) !== 'active' && soleSectors(summary, member.name) > 0;
		return readsSectors && machine.software(miner).isStopped;
	};
	const isAttached = (miner: ActorId): boolean => new PlannedPath(situation, miner).requesters().length > 0;
	return situation.summaries.some(stops) && !situation.miners.some(isAttached);
}

/**
 * Stops only the servers of this kind, also if the host has others. An address that the mesh does not know is refused,
 * because no deadline would seem to need it.
 */
function knownServer(situation: Situation, part: 'software' | 'full-node', address: string): Absence {
	const servers = part === 'software' ? softwareMachines(situation) : fullNodes(situation);
	const isKnown = (absence: Absence): boolean => servers.some((one) => absence.includes(one.address, one.namedBy));
	// A loopback address means this machine. If no such server runs here, it can mean that of one other member.
	const namers = new Set(servers.filter((one) => isSameAddress(one.address, address)).map(({ namedBy }) => namedBy));
	const own = serverAt(situation, address);
	const absence = isKnown(own) || namers.size !== 1 ? own : serverAt(situation, address, [...namers][0]);
	if (!isKnown(absence)) {
		const known = [...new Set(servers.map(shownAddress))];
		const list = known.length === 0 ? '' : `It knows ${listText(known, 'addresses')}. `;
		const what = part === 'software' ? 'machine of the miner software' : 'full node';
		throw new PosterError('member-unknown', `the mesh knows no ${what} at "${address}"`, {
			advice: `${list}Add the address to [[miner_software]], or leave it out to ask about all of them at once.`,
		});
	}
	if (part === 'software') {
		const software = (miner: ActorId): SoftwareLoss => ({ ...absence.software(miner), losesFullNode: false });
		return { ...NOTHING, unknown: absence.unknown, software };
	}
	return { ...absence, software: (miner) => ({ ...NO_LOSS, losesFullNode: absence.software(miner).losesFullNode }) };
}

function isSameAddress(known: string, wanted: string): boolean {
	const { host, port } = splitAddress(wanted);
	return splitAddress(known).host === host && ['', splitAddress(known).port].includes(port);
}

/** An address that the command accepts for this server. Another member's loopback address becomes its host name. */
function shownAddress({ address, namedBy }: Server): string {
	const { host, port } = splitAddress(address);
	const [hostName] = namedBy.profile?.machine?.addresses ?? [];
	if (namedBy.self || !isLoopback(host) || hostName === undefined) return address;
	return port === '' ? hostName : `${hostName}:${port}`;
}

function softwareMachines(situation: Situation): readonly Server[] {
	const configured = situation.members.flatMap((namedBy) =>
		(namedBy.profile?.machine?.software ?? []).flatMap(({ machines }) =>
			machines.map((address) => ({ address, namedBy })),
		),
	);
	return [...configured, ...situation.miners.flatMap((miner) => machinesOf(situation, miner))];
}

function fullNodes({ members }: Situation): readonly Server[] {
	return members.flatMap((namedBy) => {
		const { profile } = namedBy;
		const ofSoftware = profile?.machine?.software.flatMap((one) => one.fullNodes) ?? [];
		return [...(profile?.fullNodes ?? []), ...ofSoftware].map((address) => ({ address, namedBy }));
	});
}

/** The miner, and those that the same entry of [[miner_software]] names. They stop together. */
function minersOfProgram({ miners, members }: Situation, address: string): readonly ActorId[] {
	const wanted = miners.find((miner) => minerAddress(miner) === address);
	if (wanted === undefined) {
		throw new PosterError('miner-unknown', `the roster has no miner ${address}`, {
			advice: '`poster-node roster show` lists the miners.',
		});
	}
	const entries = members
		.flatMap(({ profile }) => profile?.software ?? [])
		.filter((one) => one.miners.includes(wanted));
	return miners.filter((miner) => miner === wanted || entries.some((one) => one.miners.includes(miner)));
}

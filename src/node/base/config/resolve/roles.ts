/**
 * A role is effective on a node only if the node's config enables it and the roster grants it.
 *
 * This file also decides which roles a miner needs, and words the fix if no member has one of them. The `role-missing`
 * alarm, `doctor` and `roster miner` share these rules.
 */

import { minerAddress } from '../../../../codec/chain/address.ts';
import type { ActorId, NodeId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Diagnosis, Facts } from '../../../../domain/monitoring/alarms.ts';
import {
	hasSender,
	isAssigned,
	isGranted,
	minerIds,
	type Role,
	type Roster,
	type RosterMiner,
	type RosterPeer,
} from '../../../../domain/roster.ts';
import { type Config, configuredRoles, isWinningOnly } from '../config.ts';
import { walletsOf } from '../served-miners.ts';

/** A miner misses every deadline unless each of these roles is effective on some node. */
const REQUIRED_ROLES = ['chain', 'storage', 'prover', 'submitter'] as const;

export interface OwnRoles {
	/** Effective roles: configured on this node and granted by the roster. */
	readonly roles: readonly Role[];
	/** Roles that are configured on this node but not granted by the roster. */
	readonly inactiveRoles: readonly Role[];
}

export function ownRoles(config: Config, roster: Roster, self: NodeId): OwnRoles {
	const granted = roster.peers.find(({ id }) => id === self)?.roles ?? [];
	const configured = configuredRoles(config);
	return {
		roles: configured.filter((role) => granted.includes(role)),
		inactiveRoles: configured.filter((role) => !granted.includes(role)),
	};
}

/** The role that a prover without WindowPoSt slots publishes in place of `prover`. The roster has no such role. */
export const WINNING_ONLY = 'winning';

/**
 * The roles that a node reports to the others. Every release counts a member as a WindowPoSt prover only if it reports
 * `prover`, and ignores roles that it does not know. WinningPoSt requests go by the roster, so they still reach the node.
 * A running node passes the core's `roles`, because a reload can add the submitter.
 */
export function publishedRoles(config: Config, roles: readonly string[] = configuredRoles(config)): readonly string[] {
	return roles.map((role) => (role === 'prover' && isWinningOnly(config) ? WINNING_ONLY : role));
}

/** What a node's config enables. */
export interface Enabled {
	readonly roles: readonly string[];
	/** The miners that it can sign for. */
	readonly submits: readonly number[];
	/** `miners` is null if the adapter takes requests for all of the node's miners. */
	readonly adapters?: readonly { readonly miners: readonly number[] | null; readonly window?: boolean }[] | undefined;
}

/** Why a member cannot do a role, and the fix. */
export type RoleFault = Diagnosis;

/**
 * The roles that some member must have for this miner. If the mesh may send its proofs, it needs all four. In watch
 * mode or without a sender, the miner software submits, and may also read the sectors. The miner then needs a prover
 * only if that software requests proofs from the mesh (`isRequested`, see `takesRequests`). Watch mode also needs a
 * chain node.
 */
export function requiredRoles(entry: RosterMiner, isWatched: boolean, isRequested = true): readonly Role[] {
	if (!isWatched && hasSender(entry)) return REQUIRED_ROLES;
	const proving: readonly Role[] = isRequested ? ['prover'] : [];
	return isWatched ? ['chain', ...proving] : proving;
}

/**
 * Whether the mesh needs a WindowPoSt prover for the requests of this miner's software:
 * - With an adapter that takes WindowPoSt requests, it does.
 * - Adapters that take only WinningPoSt need no WindowPoSt slot. They count only while the miner has no prover at all.
 * - If no adapter is known, it does only without a chain node, because such a mesh has no use but to serve requests.
 */
export function takesRequests<Peer extends RosterPeer>(
	peers: readonly Peer[],
	miner: ActorId,
	adaptersOf: (peer: Peer) => Enabled['adapters'],
): boolean {
	const adapters = peers
		.filter((peer) => isAssigned(peer, miner))
		.flatMap((peer) => adaptersOf(peer) ?? [])
		.filter(({ miners }) => miners?.includes(miner) ?? true);
	if (adapters.length === 0) return grantedPeers(peers, 'chain', miner).length === 0;
	return adapters.some(({ window = true }) => window) || !peers.some((peer) => isGranted(peer, 'prover', miner));
}

/** The members to which the roster gives the role for the miner. A prover also needs a slot. */
export function grantedPeers<Peer extends RosterPeer>(
	peers: readonly Peer[],
	role: Role,
	miner: ActorId,
): readonly Peer[] {
	return peers.filter((peer) => isGranted(peer, role, miner) && (role !== 'prover' || peer.slots > 0));
}

/**
 * The `role-missing` alarms, by subject (`f01000/submitter`). `running` has what the members report of their configs. A
 * member that is not in it is assumed to match the roster. `watched` lists the miners in watch mode.
 */
export function missingRoles(
	config: Config,
	roster: Roster,
	self: NodeId,
	running: ReadonlyMap<NodeId, Enabled> = new Map(),
	watched: readonly ActorId[] = [],
): Map<string, Facts<'role-missing'>> {
	const enabled = new Map<NodeId, Enabled>([[self, enabledBy(config, roster)], ...running]);
	const missing = new Map<string, Facts<'role-missing'>>();
	for (const entry of roster.miners) {
		const miner = minerAddress(entry.miner);
		const isRequested = takesRequests(roster.peers, entry.miner, ({ id }) => enabled.get(id)?.adapters);
		for (const role of requiredRoles(entry, watched.includes(entry.miner), isRequested)) {
			const fault = findRoleFault(roster, enabled, entry, role);
			const component = role === 'submitter' ? 'signers' : 'roles';
			if (fault !== undefined) missing.set(`${miner}/${role}`, { ...fault, component, miner });
		}
	}
	return missing;
}

function enabledBy(config: Config, roster: Roster): Enabled {
	const { submitter, lotusWorker, damoclesWorker, curio } = config;
	const submits = minerIds(roster).filter((miner) => walletsOf(submitter, miner).length > 0);
	// Only the Lotus adapter can turn WindowPoSt off.
	const window = Boolean(damoclesWorker || curio) || lotusWorker?.window !== false;
	const adapters = lotusWorker || damoclesWorker || curio ? [{ miners: null, window }] : [];
	return { roles: publishedRoles(config), submits, adapters };
}

/** Undefined if a member has the role for the miner. Otherwise the fix names the members that come closest to it. */
function findRoleFault(
	{ peers }: Roster,
	enabled: ReadonlyMap<NodeId, Enabled>,
	{ miner, sender }: RosterMiner,
	role: Role,
): (RoleFault & { readonly node?: string }) | undefined {
	const reports = ({ id }: RosterPeer, name: string): boolean => enabled.get(id)?.roles.includes(name) === true;
	const canSign = ({ id }: RosterPeer): boolean => enabled.get(id)?.submits.includes(miner) === true;
	const isConfigured = (peer: RosterPeer): boolean => (role === 'submitter' ? canSign(peer) : reports(peer, role));
	const granted = grantedPeers(peers, role, miner);
	if (granted.some((peer) => enabled.get(peer.id) === undefined || isConfigured(peer))) return undefined;

	const withoutKey = granted.filter((peer) => role === 'submitter' && reports(peer, role));
	if (withoutKey.length > 0) return noKey(miner, sender, withoutKey);

	// If one of the miner's members already has the role in its config, the advice is always to grant it.
	const withoutGrant = peers.find((peer) => isConfigured(peer) && isAssigned(peer, miner));
	const blamed = role === 'storage' && withoutGrant && { node: withoutGrant.name };
	const rosterFault = { ...notGranted(role, miner, withoutGrant ?? peers.find(isConfigured)), ...blamed };
	if (granted.length === 0) return rosterFault;

	const withoutSection = granted.filter((peer) => role !== 'prover' || !reports(peer, WINNING_ONLY));
	if (withoutSection.length === 0)
		return { ...rosterFault, reason: `the provers of ${minerAddress(miner)} prove only WinningPoSt` };
	const configFault = notConfigured(role, miner, withoutSection);
	return withoutGrant === undefined ? configFault : { ...rosterFault, reason: configFault.reason };
}

/** `candidate` is a member whose config enables the role. */
export function notGranted(role: Role, miner: ActorId, candidate: RosterPeer | undefined): RoleFault {
	const reason = `the roster has no ${role} node for ${minerAddress(miner)}`;
	if (candidate === undefined) {
		const roles = role === 'submitter' ? 'chain,submitter' : role;
		const invite = `poster-node roster invite --name ${role}-${minerAddress(miner)} --roles ${roles}`;
		return { reason, advice: `Add a ${role} node for it with \`${invite}\`.` };
	}
	const flags = [
		!candidate.roles.includes(role) && `--add-roles ${role}`,
		!isAssigned(candidate, miner) && `--add-miners ${minerAddress(miner)}`,
		role === 'prover' && candidate.slots === 0 && '--slots 1',
	];
	const command = `poster-node roster set ${candidate.name} ${flags.filter(Boolean).join(' ')}`;
	return { reason, advice: `Run \`${command}\` on the operator's machine.` };
}

function notConfigured(role: Role, miner: ActorId, granted: readonly RosterPeer[]): RoleFault {
	return {
		reason: `no ${role} node of the roster has that role for ${minerAddress(miner)} in its running config`,
		advice: `Add a [${role}] section in config.toml on ${anyOf(granted)}, as in bootstrap/all-in-one.toml, and restart that node.`,
	};
}

function noKey(miner: ActorId, sender: string, submitters: readonly RosterPeer[]): RoleFault {
	const address = minerAddress(miner);
	return {
		reason: `no submitter can sign for ${address}`,
		advice: `Give ${anyOf(submitters)} the key of ${sender}. If its config lists miners, also add { miner = "${address}", wallet = "node" } to submitter.miners and run \`poster-node reload\`. \`poster-node roster miner show ${address}\` prints what each lacks.`,
	};
}

function anyOf(peers: readonly RosterPeer[]): string {
	return peers
		.slice(0, limits.sectorsNamed)
		.map(({ name }) => name)
		.join(' or ');
}

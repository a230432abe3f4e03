/**
 * A role is effective on a node only if the node's config enables it and the roster grants it.
 *
 * This file also decides which roles a miner needs, and words the fix if no member has one of them. The `role-missing`
 * alarm, `doctor` and `roster miner` share these rules.
 */

import { minerAddress } from '../../../../codec/chain/address.ts';
import type { Diagnosis, Facts } from '../../../../domain/alarms.ts';
import type { ActorId, NodeId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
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
	const submits = minerIds(roster).filter((miner) => walletsOf(config.submitter, miner).length > 0);
	const window = Boolean(config.damoclesWorker || config.curio) || config.lotusWorker?.window !== false;
	const adapters = config.lotusWorker || config.damoclesWorker || config.curio ? [{ miners: null, window }] : [];
	const enabled = new Map<NodeId, Enabled>([[self, { roles: publishedRoles(config), submits, adapters }], ...running]);
	const missing = new Map<string, Facts<'role-missing'>>();
	for (const { miner, sender } of roster.miners) {
		const isRequested = takesRequests(roster.peers, miner, ({ id }) => enabled.get(id)?.adapters);
		for (const role of requiredRoles({ miner, sender }, watched.includes(miner), isRequested)) {
			const enables = ({ id }: RosterPeer): boolean | undefined => {
				const own = enabled.get(id);
				return own && (role === 'submitter' ? own.submits.includes(miner) : own.roles.includes(role));
			};
			const granted = grantedPeers(roster.peers, role, miner);
			if (granted.some((peer) => enables(peer) !== false)) continue;
			// The role is missing. The advice depends on which members come close to having it:
			// - `keyless`: submitters by roster and config, which cannot sign for this miner.
			// - `demoted`: a member whose config enables the role, but to which the roster does not grant it.
			// - `configurable`: members to which the roster grants the role, but whose config lacks it.
			const keyless = granted.filter(({ id }) => role === 'submitter' && enabled.get(id)?.roles.includes(role));
			const demoted = roster.peers.find((peer) => enables(peer) && isAssigned(peer, miner));
			const configurable = granted.filter(
				({ id }) => role !== 'prover' || !enabled.get(id)?.roles.includes(WINNING_ONLY),
			);
			let facts = notGranted(role, miner, demoted ?? roster.peers.find(enables));
			if (keyless.length > 0) facts = noKey(miner, sender, keyless);
			else if (configurable.length > 0)
				facts = { ...notConfigured(role, miner, configurable), ...(demoted && { advice: facts.advice }) };
			else if (granted.length > 0)
				facts = { ...facts, reason: `the provers of ${minerAddress(miner)} prove only WinningPoSt` };
			const component = role === 'submitter' ? 'signers' : 'roles';
			missing.set(`${minerAddress(miner)}/${role}`, {
				...facts,
				...(role === 'storage' && demoted && { node: demoted.name }),
				component,
				miner: minerAddress(miner),
			});
		}
	}
	return missing;
}

/** `ready` is a member whose config enables the role. */
export function notGranted(role: Role, miner: ActorId, ready: RosterPeer | undefined): RoleFault {
	const reason = `the roster has no ${role} node for ${minerAddress(miner)}`;
	if (ready === undefined) {
		return {
			reason,
			advice: `Add a ${role} node for it with \`poster-node roster invite --name ${role}-${minerAddress(miner)} --roles ${role === 'submitter' ? 'chain,submitter' : role}\`.`,
		};
	}
	const flags = [
		!ready.roles.includes(role) && `--add-roles ${role}`,
		!isAssigned(ready, miner) && `--add-miners ${minerAddress(miner)}`,
		role === 'prover' && ready.slots === 0 && '--slots 1',
	];
	const command = `poster-node roster set ${ready.name} ${flags.filter(Boolean).join(' ')}`;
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

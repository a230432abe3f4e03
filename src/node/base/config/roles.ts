/** A role is effective on a node only if the node's config enables it and the roster grants it. */
import { minerAddress } from '../../../codec/address.ts';
import type { ActorId, NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { hasSender, isAssigned, isGranted, type Role, type Roster, type RosterPeer } from '../../../domain/roster.ts';
import type { AlarmFacts } from '../runtime/alarms.ts';
import { type Config, configuredRoles } from './config.ts';

/** A miner misses every deadline unless each of these roles is effective on some node. */
const REQUIRED_ROLES = ['chain', 'storage', 'prover', 'submitter'] as const;
/** Without a sender, an outside system follows the chain and submits. It may also read the sectors. */
const ROLES_WITHOUT_SENDER = ['prover'] as const;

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

/** What a node's config enables. */
export interface Enabled {
	readonly roles: readonly string[];
	/** The miners in `submitter.miners`. */
	readonly submits: readonly number[];
}

/** The `role-missing` alarms, by subject (`f01000/submitter`). A member whose config is unknown is assumed to match the roster. */
export function missingRoles(
	config: Config,
	roster: Roster,
	self: NodeId,
	others: ReadonlyMap<NodeId, Enabled> = new Map(),
): Map<string, AlarmFacts> {
	const submits = (config.submitter?.miners ?? []).map(({ miner }) => miner);
	const enabled = new Map(others).set(self, { roles: configuredRoles(config), submits });
	const missing = new Map<string, AlarmFacts>();
	for (const { miner, sender } of roster.miners) {
		for (const role of hasSender({ miner, sender }) ? REQUIRED_ROLES : ROLES_WITHOUT_SENDER) {
			const enables = ({ id }: RosterPeer): boolean | undefined => {
				const own = enabled.get(id);
				return own && (role === 'submitter' ? own.submits.includes(miner) : own.roles.includes(role));
			};
			const granted = roster.peers.filter(
				(peer) => isGranted(peer, role, miner) && (role !== 'prover' || peer.slots > 0),
			);
			if (granted.some((peer) => enables(peer) !== false)) continue;
			const facts =
				granted.length > 0 ? notConfigured(role, miner, granted) : notGranted(role, miner, roster.peers.find(enables));
			missing.set(`${minerAddress(miner)}/${role}`, { ...facts, miner: minerAddress(miner) });
		}
	}
	return missing;
}

/** `ready` is a member whose config enables the role. */
function notGranted(role: Role, miner: ActorId, ready: RosterPeer | undefined): AlarmFacts {
	const reason = `the roster has no ${role} node for ${minerAddress(miner)}`;
	if (ready === undefined) {
		return {
			reason,
			advice: `Add a ${role} node for it with \`poster-node roster invite --name ${role}-${minerAddress(miner)} --roles ${role}\`.`,
		};
	}
	const flags = [
		!ready.roles.includes(role) && `--roles ${[...ready.roles, role].join()}`,
		!isAssigned(ready, miner) && `--miners ${[...ready.miners, miner].map((id) => minerAddress(id)).join()}`,
		role === 'prover' && ready.slots === 0 && '--slots 1',
	];
	const command = `poster-node roster set ${ready.name} ${flags.filter(Boolean).join(' ')}`;
	return { reason, advice: `Run \`${command}\` on the operator's machine.` };
}

function notConfigured(role: Role, miner: ActorId, granted: readonly RosterPeer[]): AlarmFacts {
	const address = minerAddress(miner);
	const names = granted
		.slice(0, limits.sectorsNamed)
		.map(({ name }) => name)
		.join(' or ');
	const line =
		role === 'submitter' ? `{ miner = "${address}", wallet = "node" } to submitter.miners` : `a [${role}] section`;
	return {
		reason: `no ${role} node of the roster has that role for ${address} in its running config`,
		advice: `Add ${line} in config.toml on ${names}, and restart that node.`,
	};
}

/** A role is effective on a node only if the node's config enables it and the roster grants it. */
import { minerAddress } from '../../../codec/address.ts';
import type { ActorId, NodeId } from '../../../domain/ids.ts';
import { hasSender, isGranted, type Role, type Roster } from '../../../domain/roster.ts';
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

/**
 * The `role-missing` alarms, by subject (`f01000/submitter`). A node knows only its own config, so it assumes that
 * other members have configured the roles that the roster grants them.
 */
export function missingRoles(config: Config, roster: Roster, self: NodeId): Map<string, AlarmFacts> {
	const missing = new Map<string, AlarmFacts>();
	for (const { miner, sender } of roster.miners) {
		for (const role of hasSender({ miner, sender }) ? REQUIRED_ROLES : ROLES_WITHOUT_SENDER) {
			const granted = roster.peers.filter(
				(peer) => isGranted(peer, role, miner) && (role !== 'prover' || peer.slots > 0),
			);
			if (granted.some(({ id }) => id !== self || isConfigured(config, role, miner))) continue;
			const address = minerAddress(miner);
			missing.set(`${address}/${role}`, (granted.length === 0 ? notGranted : notConfigured)(role, address));
		}
	}
	return missing;
}

function isConfigured(config: Config, role: (typeof REQUIRED_ROLES)[number], miner: ActorId): boolean {
	if (role === 'submitter') return config.submitter?.miners.some((entry) => entry.miner === miner) ?? false;
	return configuredRoles(config).includes(role);
}

function notGranted(role: Role, miner: string): AlarmFacts {
	const slots = role === 'prover' ? ' --slots N' : '';
	return {
		reason: `the roster has no ${role} node for ${miner}`,
		advice: `Grant the role with \`poster-node roster set NAME --roles ROLES${slots}\`, and check that member's --miners.`,
	};
}

function notConfigured(role: Role, miner: string): AlarmFacts {
	const fix = role === 'submitter' ? `Add ${miner} to submitter.miners in` : `Add a [${role}] section to`;
	return {
		reason: `this node is the only ${role} node for ${miner} in the roster, but its config does not enable that`,
		advice: `${fix} config.toml and restart, or grant the role to another member.`,
	};
}

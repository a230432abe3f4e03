/** Validated roster edits. Each returns the next version of the roster. */

import { minerAddress } from '../../../codec/chain/address.ts';
import { PosterError } from '../../../domain/errors.ts';
import type { ActorId, NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { ROLES, type Roster, type RosterMiner, type RosterPeer } from '../../../domain/roster.ts';
import { publicKeyOf } from '../../../io/identity/ed25519.ts';

/** The id cannot change, because it is the member's public key. */
export interface PeerChange extends Partial<Omit<RosterPeer, 'id'>> {
	/** Additions do not undo each other, so several pieces of advice can be followed in any order. */
	readonly addRoles?: RosterPeer['roles'];
	readonly addMiners?: RosterPeer['miners'];
}

/** Throws `roster-duplicate`, `roster-bad` or `roster-unknown-miner`. */
export function withPeer(roster: Roster, peer: RosterPeer): Roster {
	if (publicKeyOf(peer.id) === undefined) {
		throw new PosterError('roster-bad', `${peer.id} is not an Ed25519 peer id`, {
			advice: 'Copy the whole command that `start --bootstrap` or `init --join` printed on the new machine.',
		});
	}
	const taken = roster.peers.find(({ id, name }) => id === peer.id || name === peer.name);
	if (taken !== undefined) {
		throw new PosterError('roster-duplicate', `${taken.name} (${taken.id}) is already in the roster`, {
			advice:
				taken.id === peer.id
					? `To change it, give the new values to \`poster-node roster set ${taken.name}\`.`
					: `Choose another --name. If this machine replaces ${taken.name}, run \`poster-node roster remove ${taken.name}\` first.`,
			meta: { name: taken.name },
		});
	}
	const peers = [...roster.peers, ordered(roster, peer)].sort((a, b) => (a.id < b.id ? -1 : 1));
	return { ...roster, version: roster.version + 1, peers };
}

/** Throws `roster-unknown-peer`, `roster-duplicate` or `roster-unknown-miner`. */
export function withChangedPeer(roster: Roster, idOrName: string, change: PeerChange): Roster {
	const before = requirePeer(roster, idOrName);
	const { addRoles = [], addMiners = [], ...values } = change;
	for (const miner of addMiners) requireMiner(roster, miner);
	// An empty list already means all miners.
	const miners = before.miners.length === 0 ? [] : [...before.miners, ...addMiners];
	const after = ordered(roster, { ...before, roles: [...before.roles, ...addRoles], miners, ...values });
	const taken = roster.peers.find(({ id, name }) => id !== before.id && name === after.name);
	if (taken !== undefined) {
		throw new PosterError('roster-duplicate', `${taken.name} (${taken.id}) is already in the roster`, {
			advice: 'Choose another --name.',
			meta: { name: taken.name },
		});
	}
	const peers = roster.peers.map((peer) => (peer === before ? after : peer));
	return { ...roster, version: roster.version + 1, peers };
}

/** Throws `roster-unknown-peer`. */
export function withSubmitter(roster: Roster, idOrName: string): Roster {
	return withChangedPeer(roster, idOrName, { addRoles: ['submitter'] });
}

/** Throws `roster-unknown-peer`. */
export function withoutPeer(roster: Roster, idOrName: string): Roster {
	const { id } = requirePeer(roster, idOrName);
	return { ...roster, version: roster.version + 1, peers: roster.peers.filter((peer) => peer.id !== id) };
}

/** Throws `roster-duplicate` or `roster-sender-used`. */
export function withMiner(roster: Roster, { miner, sender }: RosterMiner): Roster {
	if (roster.miners.some((entry) => entry.miner === miner)) {
		throw new PosterError('roster-duplicate', `${minerAddress(miner)} is already in the roster`, {
			advice: `To change its sender, run: poster-node roster miner sender ${minerAddress(miner)} ADDRESS`,
			meta: { miner },
		});
	}
	if (roster.miners.length >= limits.rosterMiners) {
		throw new PosterError('roster-bad', `a mesh serves at most ${limits.rosterMiners} miners`, {
			advice: 'Nothing was changed. Name only your own miners, or divide them among several meshes.',
		});
	}
	requireOwnSender(roster, { miner, sender });
	const miners = [...roster.miners, { miner, sender }].sort((a, b) => a.miner - b.miner);
	return { ...roster, version: roster.version + 1, miners };
}

/** Throws `roster-unknown-miner` or `roster-sender-used`. */
export function withSender(roster: Roster, { miner, sender }: RosterMiner): Roster {
	requireMiner(roster, miner);
	requireOwnSender(roster, { miner, sender });
	const miners = roster.miners.map((entry) => (entry.miner === miner ? { miner, sender } : entry));
	return { ...roster, version: roster.version + 1, miners };
}

/**
 * Throws `roster-unknown-miner`, or `roster-miner-used` if a peer lists the miner. Peers' lists are not edited here,
 * because an empty list means all miners.
 */
export function withoutMiner(roster: Roster, miner: ActorId): Roster {
	requireMiner(roster, miner);
	const assignedPeers = roster.peers.filter(({ miners }) => miners.includes(miner));
	if (assignedPeers.length > 0) {
		const steps = assignedPeers.map(({ name, miners }) => {
			const others = miners.flatMap((id) => (id === miner ? [] : minerAddress(id))).join();
			return others
				? `Run \`poster-node roster set ${name} --miners ${others}\`.`
				: `${name} has no other miner: run \`poster-node roster remove ${name}\`, or assign it other miners.`;
		});
		const names = assignedPeers.map(({ name }) => name).join(', ');
		throw new PosterError('roster-miner-used', `${minerAddress(miner)} is still assigned to ${names}`, {
			advice: `${steps.join(' ')} Then repeat this command.`,
			meta: { miner },
		});
	}
	const miners = roster.miners.filter((entry) => entry.miner !== miner);
	return { ...roster, version: roster.version + 1, miners };
}

/** Applies one edit for each item. Together they make one version. */
export function inOneVersion<T>(
	roster: Roster,
	items: readonly T[],
	edit: (roster: Roster, item: T) => Roster,
): Roster {
	return { ...items.reduce(edit, roster), version: roster.version + 1 };
}

export function withNetwork(roster: Roster, network: string): Roster {
	return { ...roster, version: roster.version + 1, network };
}

/**
 * Throws `roster-unheard` unless the signing node is a member before and after the change. Members refuse connections
 * from other nodes, so a non-member cannot distribute a roster.
 */
export function requireSignerIsMember(before: Roster, after: Roster, signer: NodeId): void {
	const hasSigner = ({ peers }: Roster): boolean => peers.some(({ id }) => id === signer);
	if (hasSigner(before) && hasSigner(after)) return;
	const why = hasSigner(before)
		? 'this node cannot remove itself: it could no longer distribute roster changes'
		: `this node is not in roster version ${before.version}, so it cannot distribute roster changes`;
	throw new PosterError('roster-unheard', why, {
		advice: 'Put operator.key (mode 0600) into the home of a machine that stays a member, and change the roster there.',
		meta: { version: before.version, signer },
	});
}

/** Sorts roles and miners into canonical order. Throws `roster-unknown-miner`. */
function ordered(roster: Roster, peer: RosterPeer): RosterPeer {
	for (const miner of peer.miners) requireMiner(roster, miner);
	return {
		...peer,
		roles: ROLES.filter((role) => peer.roles.includes(role)),
		miners: [...new Set(peer.miners)].sort((a, b) => a - b),
	};
}

function requirePeer({ peers }: Roster, idOrName: string): RosterPeer {
	const peer = peers.find(({ id, name }) => id === idOrName || name === idOrName);
	if (peer !== undefined) return peer;
	throw new PosterError('roster-unknown-peer', `the roster has no peer ${idOrName}`, {
		advice: `Known peers: ${peers.map(({ name }) => name).join(', ')}`,
	});
}

export function requireMiner(roster: Roster, miner: ActorId): void {
	if (roster.miners.some((entry) => entry.miner === miner)) return;
	throw new PosterError('roster-unknown-miner', `the roster has no miner ${minerAddress(miner)}`, {
		advice: `Known miners: ${roster.miners.map((entry) => minerAddress(entry.miner)).join(', ')}`,
		meta: { miner },
	});
}

/** Miners cannot share a sender, because nonces are tracked per miner. */
function requireOwnSender({ miners }: Roster, { miner, sender }: RosterMiner): void {
	const other = miners.find((entry) => entry.sender === sender && entry.miner !== miner);
	if (other === undefined) return;
	throw new PosterError('roster-sender-used', `${sender} is already the sender for ${minerAddress(other.miner)}`, {
		advice: `Each miner needs its own sender. Create another address and make it a control address of ${minerAddress(miner)}.`,
		meta: { miner, other: other.miner },
	});
}

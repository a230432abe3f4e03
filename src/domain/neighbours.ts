/**
 * Neighbours stay connected and watch each other. Every member derives them from the roster, so the relation is
 * symmetric without any agreement. In a small mesh all members are neighbours.
 */
import type { NodeId } from './ids.ts';
import { limits } from './limits.ts';
import type { RosterPeer } from './roster.ts';

/** A member that has lost neighbours gossips with other members, until it has this many peers. */
export const MIN_GOSSIP_PEERS = 4;
/** Up to this many members, no interval is stretched. */
const SMALL_MESH = 12;

type Placed = Pick<RosterPeer, 'id' | 'site'>;

/** A large mesh is only partly connected. Its members dial each other on demand. */
export function isLargeMesh(peers: readonly unknown[]): boolean {
	return peers.length > limits.fullMeshPeers;
}

/**
 * A member of a large mesh has up to six neighbours. Two form a ring within its site, which keeps the site connected
 * during a split. The others lie at growing distances on the ring of all members. Peer IDs are random, so these are
 * spread over the racks and sites. `peers` is sorted by ID, as in the roster.
 */
export function neighboursOf(self: NodeId, peers: readonly Placed[]): ReadonlySet<NodeId> {
	const own = peers.find(({ id }) => id === self);
	if (own === undefined || !isLargeMesh(peers)) return othersIn(peers, self);
	const bothSides = (ring: readonly Placed[], distance: number): Placed[] => {
		const position = ring.indexOf(own);
		return [position + distance, position - distance].flatMap((index) => ring.at(index % ring.length) ?? []);
	};
	// With 200 members the step is 6, so the distant neighbours are 6 and 37 places away in both directions.
	const step = Math.round(Math.cbrt(peers.length));
	const sameSite = peers.filter((peer) => peer.site === own.site);
	// The two distances are coprime, so they connect all members.
	const distant = [step, step * step + 1].flatMap((distance) => bothSides(peers, distance));
	return othersIn([...bothSides(sameSite, 1), ...distant], self);
}

function othersIn(peers: readonly Placed[], self: NodeId): ReadonlySet<NodeId> {
	return new Set(peers.flatMap(({ id }) => (id === self ? [] : id)));
}

/** No deadline waits for a member that only stores sectors or relays, so a large mesh lets it send fewer heartbeats. */
export function mayBeQuiet(member: Pick<RosterPeer, 'roles'> | undefined, peers: readonly unknown[]): boolean {
	return isLargeMesh(peers) && member?.roles.every((role) => role === 'storage' || role === 'bootstrap') === true;
}

/** Lengthens the interval of work that every member does, so that the mesh as a whole does no more than a small one. */
export function stretchedMs(intervalMs: number, peers: readonly unknown[]): number {
	return Math.ceil(intervalMs * Math.max(1, peers.length / SMALL_MESH));
}

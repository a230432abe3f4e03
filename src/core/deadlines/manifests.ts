/**
 * A manifest lists the sectors of a partition. An announcement carries only its hash, `sectorRoot`, so a node that has
 * not read the list from the chain fetches it from a peer.
 */

import type { Bitfield } from '../../domain/bitfield.ts';
import type { NodeId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { EventOf } from '../api.ts';
import { connectedPeers, hasQuietRoles, hasRole, isReachable } from '../membership/index.ts';
import { emit, isReached, rotate } from '../runtime/index.ts';
import { byRoot, isClosed } from './partitions.ts';
import { isConfirmed, isRejected, orderingClose } from './quorum.ts';
import type { Partition, Uses } from './state.ts';

/** Retry delay for a manifest that no peer served, and how often it doubles. */
const MANIFEST_RETRY_MS = 2_000;
const MANIFEST_DOUBLINGS = 4;
/** Concurrent manifest requests: half of `limits.outgoingCallsPerPeer`, which leaves room for sync and probes. */
export const MANIFEST_FETCHES = 16;

export function onManifest(
	state: Uses<'manifests'>,
	event: EventOf<'manifest-held'> | EventOf<'manifest-failed'>,
): void {
	const retryAt = state.now + limits.namelessManifestMs;
	const entry = state.manifests.obtain(event.root, () => ({ sectors: null, fetching: false, retryAt, tries: 0 }));
	entry.fetching = false;
	entry.tries++;
	if (event.type === 'manifest-held') entry.sectors = event.sectors;
	else entry.retryAt = state.now + MANIFEST_RETRY_MS * 2 ** Math.min(entry.tries - 1, MANIFEST_DOUBLINGS);
	state.dirty = true;
}

export function manifestOf(state: Uses<'manifests'>, partition: Partition): Bitfield | null {
	return state.manifests.get(partition.item.sectorRoot)?.sectors ?? null;
}

/**
 * Requests missing manifests of open partitions, a few at a time: confirmed partitions first, then those with the
 * fewest attempts.
 */
export function fetchManifests(state: Uses<'roster' | 'peers' | 'manifests'>, partitions: readonly Partition[]): void {
	const lacking = partitions.filter((partition) => {
		const entry = state.manifests.get(partition.item.sectorRoot);
		return entry !== undefined && entry.sectors === null && !entry.fetching && isReached(state, entry.retryAt);
	});
	if (lacking.length === 0) return;
	const connected = connectedPeers(state);
	if (connected.length === 0) return;
	const unconfirmed = (partition: Partition): number => (isConfirmed(state, partition) ? 0 : 1);
	const triesOf = ({ item }: Partition): number => state.manifests.get(item.sectorRoot)?.tries ?? 0;
	const wanted = lacking
		.filter((partition) => !isClosed(state, partition) && !isRejected(state, partition))
		.sort(
			(a, b) =>
				unconfirmed(a) - unconfirmed(b) ||
				triesOf(a) - triesOf(b) ||
				orderingClose(a) - orderingClose(b) ||
				(a.item.id < b.item.id ? -1 : 1),
		);
	let fetching = state.manifests.values().filter((entry) => entry.fetching).length;
	for (const partition of wanted) {
		if (fetching >= MANIFEST_FETCHES) return;
		const entry = state.manifests.get(partition.item.sectorRoot);
		if (entry === undefined || entry.fetching) continue;
		const from = peersToAsk(state, partition, connected, entry.tries);
		entry.fetching = true;
		fetching++;
		emit(state, { type: 'fetch-manifest', root: partition.item.sectorRoot, from });
	}
}

/** The first try goes to the peers that most likely have the manifest. Each retry moves on, so that all are reached. */
function peersToAsk(
	state: Uses<'roster' | 'peers'>,
	partition: Partition,
	connected: readonly NodeId[],
	tries: number,
): readonly NodeId[] {
	const ordered = [...new Set([...connected, ...announcersToDial(state, partition, tries)])]
		.map((id) => ({ id, rank: manifestRank(state, partition, id) }))
		.sort((a, b) => a.rank - b.rank || (a.id < b.id ? -1 : 1))
		.map(({ id }) => id);
	const start = (tries * limits.gatherPeers) % ordered.length;
	return rotate(ordered, start).slice(0, limits.gatherPeers);
}

/**
 * The announcers to ask even if that needs a new connection. In a large mesh, the many storage nodes would all dial the
 * same few announcers. So their first tries go only to connected peers, which get the manifest within seconds.
 */
function announcersToDial(state: Uses<'roster' | 'peers'>, partition: Partition, tries: number): readonly NodeId[] {
	const { self } = state.config;
	if (hasQuietRoles(state, self) && tries < MANIFEST_DOUBLINGS) return [];
	return partition.announcers.keys().filter((id) => id !== self && isReachable(state, id));
}

/** Ranks peers by how early they have the manifest: announcers, then chain and storage nodes, then the rest. */
function manifestRank(state: Uses<'roster'>, partition: Partition, id: NodeId): number {
	const { miner } = partition.item;
	if (partition.announcers.has(id)) return 0;
	return hasRole(state, id, 'chain', miner) || hasRole(state, id, 'storage', miner) ? 1 : 2;
}

/**
 * Deletes manifests that no partition uses. There is a grace period, because a manifest can arrive before its
 * partition.
 */
export function pruneManifests(state: Uses<'partitions' | 'manifests'>): void {
	const usedRoots = byRoot(state.partitions);
	// Every partition's manifest has an entry, so equal sizes mean that no entry is unused.
	if (usedRoots.size === state.manifests.size) return;
	for (const [root, { fetching, retryAt }] of state.manifests) {
		if (fetching || usedRoots.has(root) || !isReached(state, retryAt)) continue;
		state.manifests.delete(root);
		emit(state, { type: 'forget-manifest', root });
	}
}

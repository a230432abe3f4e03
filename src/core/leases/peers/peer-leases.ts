/**
 * A peer's heartbeat record lists its leases: the partitions that it works on. `indexLeases` files them by partition,
 * with the times at which this node first saw them. The functions at the end tell the claim rules whether a peer is
 * likely to take a partition, and so is worth waiting for.
 *
 * Invariant: the time for which a peer has held a partition only grows. A peer that releases it after 5 minutes and
 * claims it again starts at 5 minutes, so its lease still becomes slow (expiry.ts).
 */

import { isReserveLease, LEASE_PHASES, type Lease } from '../../../codec/mesh/lease.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Partition } from '../../deadlines/index.ts';
import { type Peer, selfHasRole } from '../../membership/index.ts';
import { hasExpiredTimer, isReached, SortedMap, type StatementOf } from '../../runtime/index.ts';
import { slowestProofMs } from '../../slots/index.ts';
import { claimOf, historyOf, type LeasesContext, type PeerLease, type Uses } from '../state.ts';

/** An idle peer that claims none of a miner's partitions for this long is assumed not to serve it. */
export const TAKERS_MS = 120_000;

/** Replaces a peer's leases with those in its new record. Call it before that record is stored. */
export function indexLeases(state: LeasesContext, id: NodeId, statement: StatementOf<'rec'>): void {
	const byWork = state.peerLeases;
	const previousRecord = state.peers.get(id)?.record;
	const allowed = withinQuota(state, id, statement.envelope.body.leases);
	// A lease that is missing from the new record has been released.
	for (const { work } of previousRecord?.envelope.body.leases ?? []) {
		if (allowed.some((lease) => lease.work === work)) continue;
		const byPeer = byWork.get(work);
		const ended = byPeer?.get(id);
		if (byPeer === undefined || ended === undefined) continue;
		byPeer.delete(id);
		notePeerRelease(state, id, ended);
		noteChange(state);
		if (byPeer.size === 0) byWork.delete(work);
	}
	for (const lease of allowed) indexLease(state, id, lease);
}

function indexLease(state: LeasesContext, id: NodeId, lease: Lease): void {
	const byPeer = state.peerLeases.obtain(lease.work, () => new SortedMap<NodeId, PeerLease>());
	const previous = byPeer.get(id);
	const isSamePhase = previous?.lease.term === lease.term && previous.lease.phase === lease.phase;
	// A lease that begins to wait for a slot matters too, because an idle prover may take it over (queued.ts).
	if (previous === undefined || (lease.phase === 'ready' && !isSamePhase)) noteChange(state);
	const earlierLeasesMs = state.claims.get(lease.work)?.heldMs.get(id) ?? 0;
	const heldAt = previous?.heldAt ?? state.now - earlierLeasesMs;
	byPeer.set(id, { lease, heldAt, phaseAt: isSamePhase ? previous.phaseAt : state.now });
}

function notePeerRelease(
	state: Uses<'peers' | 'partitions' | 'slots' | 'durations' | 'claims' | 'provers'>,
	id: NodeId,
	{ lease, heldAt, phaseAt }: PeerLease,
): void {
	const partition = state.partitions.get(lease.work);
	if (partition === undefined) return;
	const claim = claimOf(state, partition);
	claim.heldMs.set(id, state.now - heldAt);
	historyOf(state, id).miners.set(partition.item.miner, true);
	const wasSlowProof = lease.phase === 'prove' && isReached(state, phaseAt + slowestProofMs(state, partition));
	if (wasSlowProof && !claim.slowProvers.includes(id)) claim.slowProvers = [...claim.slowProvers, id];
}

/** Only provers react to lease changes. Other nodes run the rules only if a timer has expired anyway. */
function noteChange(state: Uses<'roster'>): void {
	if (selfHasRole(state, 'prover') || hasExpiredTimer(state)) state.dirty = true;
}

/**
 * The leases that count, so that a faulty peer cannot claim every partition. It may hold one for each slot that the
 * roster grants it, and one that is queued. Each reserve slot adds one, up to the number of granted slots. As many
 * again may be gathering, because stuck gathers use no capacity (capacity.ts). The most advanced leases are kept.
 */
function withinQuota(state: Uses<'roster'>, id: NodeId, leases: readonly Lease[]): readonly Lease[] {
	const slots = state.roster.byId.get(id)?.slots ?? 0;
	const reserveLeases = leases.filter((lease) => isReserveLease(id, lease)).length;
	const quota = slots + 1 + Math.min(slots, reserveLeases);
	if (leases.length <= quota) return leases;
	const phaseIndex = (lease: Lease): number => LEASE_PHASES.indexOf(lease.phase);
	const advancedFirst = [...leases].sort((a, b) => phaseIndex(b) - phaseIndex(a) || (a.work < b.work ? -1 : 1));
	const gathered = advancedFirst.filter(({ phase }) => phase !== 'gather');
	const gathering = advancedFirst.filter(({ phase }) => phase === 'gather');
	return [...gathered.slice(0, quota), ...gathering.slice(0, quota)];
}

/** After a roster change, discards the leases and history of removed members. */
export function pruneProvers(state: Uses<'roster' | 'peerLeases' | 'provers'>): void {
	for (const byPeer of [state.provers, ...state.peerLeases.values()]) {
		for (const id of byPeer.keys()) if (!state.roster.byId.has(id)) byPeer.delete(id);
	}
}

/**
 * Guesses whether the peer's slots accept this miner, since slot filters are not published. A peer that stays idle for
 * `TAKERS_MS` and has never leased one of the miner's partitions is assumed not to.
 */
export function servesMiner(
	state: Uses<'partitions' | 'provers'>,
	id: NodeId,
	{ record, idleSince }: Peer,
	{ item: { miner }, firstSeenAt }: Partition,
): boolean {
	// A busy peer had no chance to claim.
	if (state.provers.get(id)?.miners.has(miner) || idleSince === null) return true;
	if (!isReached(state, Math.max(firstSeenAt, idleSince) + TAKERS_MS)) return true;
	return record?.envelope.body.leases.some(({ work }) => state.partitions.get(work)?.item.miner === miner) === true;
}

/** True if the peer reports releasing the partition, or was seen to. Nobody waits for it to claim again. */
export function hasReleased(state: Uses<'peers' | 'claims'>, id: NodeId, partition: Partition): boolean {
	if (claimOf(state, partition).heldMs.has(id)) return true;
	const ended = state.peers.get(id)?.record?.envelope.body.ended ?? [];
	return ended.some((entry) => entry.work === partition.item.id);
}

/** The peer's slots minus its leases; -1 if it also has a partition queued. */
export function freeSlots(state: Uses<'roster' | 'peers' | 'partitions'>, id: NodeId): number {
	const record = state.peers.get(id)?.record?.envelope.body;
	if (record === undefined) return 0;
	const slots = Math.min(record.slots, state.roster.byId.get(id)?.slots ?? 0, limits.slots);
	// Dry runs do not count, because they yield to real partitions. Reserve slots are not among the peer's slots.
	const occupying = record.leases.filter(
		(lease) => state.partitions.get(lease.work)?.item.kind !== 'dry' && !isReserveLease(id, lease),
	);
	return Math.max(-1, slots - occupying.length);
}

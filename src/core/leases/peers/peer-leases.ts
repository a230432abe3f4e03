/**
 * Indexes the leases in the peers' records, and infers what each peer is able and willing to take.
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
	const leases = state.peerLeases;
	const before = state.peers.get(id)?.record;
	const allowed = withinQuota(state, id, statement.envelope.body.leases);
	for (const { work } of before?.envelope.body.leases ?? []) {
		if (allowed.some((lease) => lease.work === work)) continue;
		const held = leases.get(work);
		const ended = held?.get(id);
		if (held === undefined || ended === undefined) continue;
		held.delete(id);
		notePeerRelease(state, id, ended);
		noteChange(state);
		if (held.size === 0) leases.delete(work);
	}
	for (const lease of allowed) {
		const held = leases.obtain(lease.work, () => new SortedMap<NodeId, PeerLease>());
		const old = held.get(id);
		const samePhase = old?.lease.term === lease.term && old.lease.phase === lease.phase;
		if (old === undefined || (lease.phase === 'ready' && !samePhase)) noteChange(state);
		held.set(id, {
			lease,
			heldAt: old?.heldAt ?? state.now - (state.claims.get(lease.work)?.heldMs.get(id) ?? 0),
			phaseAt: samePhase ? (old?.phaseAt ?? state.now) : state.now,
		});
	}
}

function notePeerRelease(
	state: Uses<'peers' | 'partitions' | 'slots' | 'durations' | 'claims' | 'provers'>,
	id: NodeId,
	{ lease, heldAt, phaseAt }: PeerLease,
): void {
	const partition = state.partitions.get(lease.work);
	if (partition === undefined) return;
	const { item } = partition;
	const claim = claimOf(state, partition);
	claim.heldMs.set(id, state.now - heldAt);
	historyOf(state, id).miners.set(item.miner, true);
	const isLong = lease.phase === 'prove' && isReached(state, phaseAt + slowestProofMs(state, partition));
	if (isLong && !claim.slowProvers.includes(id)) claim.slowProvers = [...claim.slowProvers, id];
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
	const most = slots + 1 + Math.min(slots, leases.filter((lease) => isReserveLease(id, lease)).length);
	if (leases.length <= most) return leases;
	const rank = (lease: Lease): number => LEASE_PHASES.indexOf(lease.phase);
	const furthest = [...leases].sort((a, b) => rank(b) - rank(a) || (a.work < b.work ? -1 : 1));
	const gathered = furthest.filter(({ phase }) => phase !== 'gather');
	const gathering = furthest.filter(({ phase }) => phase === 'gather');
	return [...gathered.slice(0, most), ...gathering.slice(0, most)];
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
	const body = state.peers.get(id)?.record?.envelope.body;
	if (body === undefined) return 0;
	const most = Math.min(body.slots, state.roster.byId.get(id)?.slots ?? 0, limits.slots);
	// Dry runs do not count, because they yield to real partitions. Reserve slots are not among the peer's slots.
	const due = body.leases.filter(
		(lease) => state.partitions.get(lease.work)?.item.kind !== 'dry' && !isReserveLease(id, lease),
	);
	return Math.max(-1, most - due.length);
}
